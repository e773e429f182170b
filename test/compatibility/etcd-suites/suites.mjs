// What runs of etcd's suites. docs/development/outside-tests.md has the results, and explains the exclusions to users.
// The patterns are those of Go's -test.run and -test.skip. `begins` matches the line with which a run begins. A run is
// what the runner leaves out when it continues after a timeout or a panic.

export const SUITES = {
  common: {
    // It reads the server's log for a line that Go's HTTP/2 library prints under GODEBUG=http2debug=2.
    excluded: "^TestAuthority$",
    short: "^Test(KVPut|TxnSucc|TxnFail|Watch)$",
    begins: /^=== RUN +(Test\w+)$/,
  },
  robustness: {
    // These crash or delay the server at named lines of etcd's Go source, through gofail.
    excluded: "^TestRobustnessRegression$/^Issue(14370|14685|17529|17780|18089|19179)$",
    short: "^TestRobustnessRegression$/^Issue(13766|15220)$",
    begins: /^=== RUN +(TestRobustness\w+\/(?:Issue\d+|\w+\/ClusterOfSize\d))$/,
  },
};
