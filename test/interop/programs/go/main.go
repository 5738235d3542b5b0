// `rounds HOSTS PATH SESSION_MS` with go-zookeeper: see other-clients.long.ts.
package main

import (
	"bufio"
	"fmt"
	"log"
	"os"
	"strings"
	"time"

	"github.com/go-zookeeper/zk"
)

func main() {
	path := os.Args[2]
	timeout, err := time.ParseDuration(os.Args[3] + "ms")
	check(err)
	conn, _, err := zk.Connect(strings.Split(os.Args[1], ","), timeout)
	check(err)
	acl := zk.WorldACL(zk.PermAll)
	_, err = conn.Create(path+"/alive", nil, zk.FlagEphemeral, acl)
	check(err)
	fmt.Println("READY")
	for input := bufio.NewScanner(os.Stdin); input.Scan(); {
		answers := []string{describe(conn.Create(path+"/job-", nil, zk.FlagSequence, acl))}
		for _, name := range []string{"a", "b", "c"} {
			data, _, err := conn.Get(path + "/" + name)
			answers = append(answers, describe(string(data), err))
		}
		fmt.Println("ROUND", strings.Join(answers, " "))
	}
}

func describe(answer string, err error) string {
	if err != nil {
		return err.Error()
	}
	return answer
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
