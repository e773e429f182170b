module etcd-ts.test/certificates

go 1.26.8
