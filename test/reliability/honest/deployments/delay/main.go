// Returns each packet of a TUN device to the kernel after a delay. Unlike netem, this works on every kernel,
// and unlike a TCP relay, it leaves windows, retransmissions and keepalive probes to the two real ends.
//
// usage: delay DEVICE DURATION
package main

import (
	"bytes"
	"fmt"
	"os"
	"time"

	"golang.org/x/sys/unix"
)

type packet struct {
	bytes []byte
	due   time.Time
}

func main() {
	delay := must(time.ParseDuration(os.Args[2]))
	device := must(unix.Open("/dev/net/tun", unix.O_RDWR|unix.O_NONBLOCK, 0))
	request := must(unix.NewIfreq(os.Args[1]))
	request.SetUint16(unix.IFF_TUN | unix.IFF_NO_PI)
	if err := unix.IoctlIfreq(device, unix.TUNSETIFF, request); err != nil {
		panic(err)
	}
	fmt.Println("ready")
	file, packets := os.NewFile(uintptr(device), os.Args[1]), make(chan packet, 1<<16)
	go func() {
		for next := range packets {
			time.Sleep(time.Until(next.due))
			must(file.Write(next.bytes))
		}
	}()
	for buffer := make([]byte, 1<<16); ; {
		count := must(file.Read(buffer))
		packets <- packet{bytes.Clone(buffer[:count]), time.Now().Add(delay)}
	}
}

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}
