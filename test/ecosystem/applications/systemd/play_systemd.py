"""Plays systemd for one unit: play_systemd.py UNIT [--user NAME] [--access main|all]

Starts the service with what a process can be given without being a service manager: user, umask, working directory, resource limit, no
capabilities, no new privileges, and the filter of system calls. Listens on its notify socket, and takes a message from the processes that
NotifyAccess allows. Prints one line when the service is ready or has ended, and ends with it. Mount namespaces (Protect*, Private*) are left
out. The service's environment is this program's own."""
import argparse
import configparser
import ctypes
import json
import os
import pwd
import resource
import signal
import socket
import struct
import subprocess
import sys
import tempfile

ALLOW, KILL, EPERM = 0x7FFF0000, 0x80000000, 0x00050001
PR_CAPBSET_DROP, PR_SET_NO_NEW_PRIVS = 24, 38
LAST_CAPABILITY = 40


def read_unit(path):
    unit = configparser.ConfigParser(strict=False, interpolation=None)
    unit.optionxform = str
    unit.read(path)
    return unit["Service"]


def system_calls(names):
    """The calls of a list as in SystemCallFilter: names, and groups with an @."""
    for name in names:
        if not name.startswith("@"):
            yield name
            continue
        lines = subprocess.check_output(["systemd-analyze", "syscall-filter", name], text=True).split("\n")[1:]
        yield from system_calls(line.strip() for line in lines if line.strip() and "#" not in line)


def load_filter(service, calls):
    seccomp = ctypes.CDLL("libseccomp.so.2")
    seccomp.seccomp_init.restype = ctypes.c_void_p
    refusal = EPERM if service.get("SystemCallErrorNumber") == "EPERM" else KILL
    context = ctypes.c_void_p(seccomp.seccomp_init(refusal))
    for call in calls:
        number = seccomp.seccomp_syscall_resolve_name(call.encode())
        if number >= 0:
            seccomp.seccomp_rule_add(context, ALLOW, number, 0)
    if seccomp.seccomp_load(context) != 0:
        sys.exit("the filter of system calls does not load")


def restrict(service, user, calls):
    """In the child, before it becomes the service."""
    libc = ctypes.CDLL(None)
    os.umask(int(service.get("UMask", "022"), 8))
    # A container may not raise its own limit.
    files = min(int(service.get("LimitNOFILE", 1024)), resource.getrlimit(resource.RLIMIT_NOFILE)[1])
    resource.setrlimit(resource.RLIMIT_NOFILE, (files, files))
    for capability in range(LAST_CAPABILITY + 1):
        libc.prctl(PR_CAPBSET_DROP, capability, 0, 0, 0)
    os.setgroups([])
    os.setresgid(user.pw_gid, user.pw_gid, user.pw_gid)
    os.setresuid(user.pw_uid, user.pw_uid, user.pw_uid)
    libc.prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0)
    load_filter(service, calls)


def receive(listener):
    """A message, and the process that the kernel says it is from."""
    text, control, _, _ = listener.recvmsg(4096, socket.CMSG_SPACE(12))
    pid, _, _ = struct.unpack("iii", control[0][2])
    return text.decode(), pid


parser = argparse.ArgumentParser()
parser.add_argument("unit")
parser.add_argument("--user")
parser.add_argument("--access")
options = parser.parse_args()
service = read_unit(options.unit)
access = options.access or service.get("NotifyAccess", "main")
calls = list(system_calls(service["SystemCallFilter"].split()))
user = pwd.getpwnam(options.user or service["User"])

folder = tempfile.mkdtemp()
os.chmod(folder, 0o755)
address = os.path.join(folder, "notify")
listener = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
listener.setsockopt(socket.SOL_SOCKET, socket.SO_PASSCRED, 1)
listener.bind(address)
os.chmod(address, 0o777)

words = service["ExecStart"].split()
child = subprocess.Popen(
    [part for word in words for part in (os.environ.get(word[1:], "").split() if word[0] == "$" else [word])],
    env={**os.environ, "NOTIFY_SOCKET": address},
    preexec_fn=lambda: restrict(service, user, calls),
)
signal.signal(signal.SIGTERM, lambda *_: child.terminate())
listener.settimeout(0.2)
while child.poll() is None:
    try:
        message, sender = receive(listener)
    except socket.timeout:
        continue
    taken = access == "all" or sender == child.pid
    print(json.dumps({"message": message, "taken": taken}), flush=True)
print(json.dumps({"ended": child.returncode}), flush=True)
os.unlink(address)
os.rmdir(folder)
