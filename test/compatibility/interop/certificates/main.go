// Says for each line of its input whether Go accepts a chain of certificates: "ok", or why not.
//
//	USAGE AUTHORITY,... SHOWN,...
//
// USAGE is client or server, the others are certificates in base64. The first that is shown is the one in question.
package main

import (
	"bufio"
	"crypto/x509"
	"encoding/base64"
	"fmt"
	"os"
	"strings"
)

var usages = map[string]x509.ExtKeyUsage{"client": x509.ExtKeyUsageClientAuth, "server": x509.ExtKeyUsageServerAuth}

func main() {
	input := bufio.NewReaderSize(os.Stdin, 1<<20)
	output := bufio.NewWriter(os.Stdout)
	defer output.Flush()
	for {
		line, err := input.ReadString('\n')
		if err != nil {
			return
		}
		words := strings.Split(strings.TrimSuffix(line, "\n"), " ")
		if err := verify(usages[words[0]], words[1], words[2]); err != nil {
			fmt.Fprintln(output, strings.ReplaceAll(err.Error(), "\n", " "))
		} else {
			fmt.Fprintln(output, "ok")
		}
	}
}

func verify(usage x509.ExtKeyUsage, authorities, shown string) error {
	options := x509.VerifyOptions{
		Roots:         x509.NewCertPool(),
		Intermediates: x509.NewCertPool(),
		KeyUsages:     []x509.ExtKeyUsage{usage},
	}
	for _, text := range strings.Split(authorities, ",") {
		// One that is none for Go cannot be trusted.
		if root, err := parse(text); err == nil {
			options.Roots.AddCert(root[0])
		}
	}
	chain, err := parse(shown)
	if err != nil {
		return err
	}
	for _, intermediate := range chain[1:] {
		options.Intermediates.AddCert(intermediate)
	}
	_, err = chain[0].Verify(options)
	return err
}

func parse(list string) ([]*x509.Certificate, error) {
	var certificates []*x509.Certificate
	for _, text := range strings.Split(list, ",") {
		der, err := base64.StdEncoding.DecodeString(text)
		if err != nil {
			return nil, err
		}
		certificate, err := x509.ParseCertificate(der)
		if err != nil {
			return nil, err
		}
		certificates = append(certificates, certificate)
	}
	return certificates, nil
}
