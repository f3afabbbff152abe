// Workloads that use HTTP/1.1: etcd's JSON gateway and Synod's REST interface.

package main

import (
	"bufio"
	"encoding/base64"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"strings"
)

type connection struct {
	net.Conn
	host      string
	responses *bufio.Reader
}

func jsonPut() result {
	encodedValue := encode(value)
	return sendAll(func(key string) (string, string) {
		return "POST /v3/kv/put", `{"key":"` + encode(key) + `","value":"` + encodedValue + `"}`
	})
}

func jsonGet() result {
	return sendAll(func(key string) (string, string) { return "POST /v3/kv/range", `{"key":"` + encode(key) + `"}` })
}

func restPut() result {
	return sendAll(func(key string) (string, string) { return "PUT /v1/kv/" + key, value })
}

// sendAll uses one persistent connection per request in flight, spread over the endpoints. It does not use
// http.Client, which would take more CPU time away from the servers.
func sendAll(request func(key string) (route, body string)) result {
	urls := strings.Split(*endpoints, ",")
	deadline, _ := ctx.Deadline()
	idle := make(chan connection, *inFlight)
	for number := 0; number < *inFlight; number++ {
		host := strings.TrimPrefix(urls[number%len(urls)], "http://")
		socket := must(net.Dial("tcp", host))
		check(socket.SetDeadline(deadline))
		idle <- connection{socket, host, bufio.NewReader(socket)}
	}
	return timed(func(number int) {
		server := <-idle
		route, body := request(key(number))
		must(fmt.Fprintf(server, "%s HTTP/1.1\r\nHost: %s\r\nContent-Length: %d\r\n\r\n%s", route, server.host, len(body), body))
		response := must(http.ReadResponse(server.responses, nil))
		if text := must(io.ReadAll(response.Body)); response.StatusCode != http.StatusOK {
			log.Fatalf("%s: %s %s", route, response.Status, text)
		}
		idle <- server
	})
}

func encode(text string) string {
	return base64.StdEncoding.EncodeToString([]byte(text))
}
