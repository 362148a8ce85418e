// A client of etcd's own Go library, for tests and benchmarks. It prints one line of JSON for each event, and ends with its input.
package main

import (
	"bufio"
	"encoding/json"
	"flag"
	"log"
	"os"
	"strings"
	"time"

	"go.etcd.io/etcd/client/pkg/v3/transport"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
)

var (
	endpoints = flag.String("endpoints", "", "URLs, separated by commas")
	ca        = flag.String("ca", "", "the file with the CA")
	cert      = flag.String("cert", "", "the file with the certificate")
	key       = flag.String("key", "", "the file with the key")
	prefix    = flag.String("prefix", "/go", "the directory of all keys")
	name      = flag.String("name", "a", "the name of this client")
	ttl       = flag.Int("ttl", 5, "the TTL of the leases, in seconds")
	rate      = flag.Int("rate", 0, "requests a second; also starts the watches")
	work      = flag.String("bulk", "", "do only this, and end: restore-keys, add-users or delete-users")
	revision  = flag.Int64("revision", 0, "for restore-keys: the revision whose keys come back")
	count     = flag.Int("count", 0, "the number of users to add or delete")
)

func main() {
	flag.Parse()
	client := connect(strings.Split(*endpoints, ","))
	if *work != "" {
		bulk(client, *work)
		return
	}
	if *rate > 0 {
		go load(client)
	}
	var turns []chan struct{}
	for subject, work := range map[string]sessionWork{"service": register, "election": campaign, "mutex": lock} {
		turn := make(chan struct{}, 1)
		turns = append(turns, turn)
		go inSessions(client, subject, work, turn)
	}
	// After each line, the service changes a key, and the holder of a lock queues again.
	for input := bufio.NewScanner(os.Stdin); input.Scan(); {
		for _, turn := range turns {
			turn <- struct{}{}
		}
	}
}

func connect(urls []string) *clientv3.Client {
	config := clientv3.Config{Endpoints: urls, Logger: zap.NewNop()}
	if *ca != "" {
		config.TLS = must(transport.TLSInfo{TrustedCAFile: *ca, CertFile: *cert, KeyFile: *key}.ClientConfig())
	}
	return must(clientv3.New(config))
}

type event struct {
	AtMs    int64  `json:"atMs"`
	Subject string `json:"subject"`
	What    string `json:"what"`
	TookMs  int64  `json:"tookMs,omitempty"`
	Error   string `json:"error,omitempty"`
}

func report(e event) {
	e.AtMs = time.Now().UnixMilli()
	must(os.Stdout.Write(append(must(json.Marshal(e)), '\n')))
}

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}
