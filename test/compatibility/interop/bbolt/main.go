// Opens database files with etcd's own library. For each line of standard input, a file's name, it prints what is wrong with the
// file, or all of its records; with changes behind the name, it makes them first, in one transaction, as etcd opens the file:
//
//	FILE [CHANGE...]        CHANGE: BUCKET/KEY=VALUE or BUCKET/KEY to delete it; keys and values in hex
//
//	bucket NAME
//	KEY VALUE
//	...
//	end, or: error TEXT
package main

import (
	"bufio"
	"encoding/hex"
	"fmt"
	"os"
	"strings"

	bolt "go.etcd.io/bbolt"
)

func main() {
	out := bufio.NewWriterSize(os.Stdout, 1<<20)
	in := bufio.NewReaderSize(os.Stdin, 1<<20)
	for {
		line, err := in.ReadString('\n')
		if err != nil {
			return
		}
		words := strings.Fields(line)
		if err := visit(words[0], words[1:], out); err != nil {
			fmt.Fprintln(out, "error", strings.ReplaceAll(err.Error(), "\n", "; "))
		} else {
			fmt.Fprintln(out, "end")
		}
		out.Flush()
	}
}

func visit(path string, changes []string, out *bufio.Writer) error {
	options := &bolt.Options{ReadOnly: len(changes) == 0, PreLoadFreelist: true, NoFreelistSync: true, FreelistType: bolt.FreelistMapType}
	db, err := bolt.Open(path, 0o600, options)
	if err != nil {
		return err
	}
	defer db.Close()
	if len(changes) > 0 {
		if err := db.Update(func(tx *bolt.Tx) error { return apply(tx, changes) }); err != nil {
			return err
		}
	}
	return db.View(func(tx *bolt.Tx) error {
		var found []string
		for problem := range tx.Check() {
			found = append(found, problem.Error())
		}
		if len(found) > 0 {
			return fmt.Errorf("check: %s", strings.Join(found, "; "))
		}
		return tx.ForEach(func(name []byte, bucket *bolt.Bucket) error {
			fmt.Fprintf(out, "bucket %s\n", name)
			return bucket.ForEach(func(key, value []byte) error {
				_, err := fmt.Fprintf(out, "%x %x\n", key, value)
				return err
			})
		})
	})
}

func apply(tx *bolt.Tx, changes []string) error {
	for _, change := range changes {
		name, rest, _ := strings.Cut(change, "/")
		text, value, isPut := strings.Cut(rest, "=")
		key, err := hex.DecodeString(text)
		if err != nil {
			return err
		}
		bucket, err := tx.CreateBucketIfNotExists([]byte(name))
		if err != nil {
			return err
		}
		if !isPut {
			err = bucket.Delete(key)
		} else if bytes, wrong := hex.DecodeString(value); wrong != nil {
			err = wrong
		} else {
			err = bucket.Put(key, bytes)
		}
		if err != nil {
			return err
		}
	}
	return nil
}
