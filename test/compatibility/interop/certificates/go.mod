module etcd-ts.test/certificates

go 1.27.0
