// A relay that delays each direction of each connection, because not every kernel has netem.
package main

import (
	"flag"
	"log"
	"net"
	"time"
)

var (
	listen = flag.String("listen", "", "the address to listen on")
	target = flag.String("to", "", "the address of this host to connect to")
	delay  = flag.Duration("delay", 0, "the delay in each direction")
)

func main() {
	flag.Parse()
	listener, err := net.Listen("tcp4", *listen)
	if err != nil {
		log.Fatal(err)
	}
	// etcd compares the source of a connection with the peer's certificate, which has this address too.
	dialer := net.Dialer{LocalAddr: &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)}}
	for {
		client, err := listener.Accept()
		if err != nil {
			log.Fatal(err)
		}
		server, err := dialer.Dial("tcp4", *target)
		if err != nil {
			client.Close()
			continue
		}
		go forward(client, server)
		go forward(server, client)
	}
}

func forward(from, to net.Conn) {
	type piece struct {
		bytes []byte
		due   time.Time
	}
	pieces := make(chan piece, 1024)
	go func() {
		defer to.Close()
		for each := range pieces {
			time.Sleep(time.Until(each.due))
			if _, err := to.Write(each.bytes); err != nil {
				from.Close()
			}
		}
	}()
	defer close(pieces)
	for buffer := make([]byte, 65536); ; {
		count, err := from.Read(buffer)
		pieces <- piece{append([]byte(nil), buffer[:count]...), time.Now().Add(*delay)}
		if err != nil {
			return
		}
	}
}
