package main

import (
	"context"
	"fmt"
	"log"
	"sync"

	clientv3 "go.etcd.io/etcd/client/v3"
)

const (
	inFlight      = 4
	pageKeys      = 20_000
	txnOperations = 128
	txnBytes      = 512 << 10
)

// bulk does work that the benchmark compares with a command.
func bulk(client *clientv3.Client, work string) {
	ctx := context.Background()
	jobs := make(chan func())
	var workers sync.WaitGroup
	for range inFlight {
		workers.Go(func() {
			for job := range jobs {
				job()
			}
		})
	}
	switch work {
	case "restore-keys":
		restoreKeys(ctx, client, jobs)
	case "add-users":
		for index := range *count {
			jobs <- func() { addUser(ctx, client, index) }
		}
	case "delete-users":
		for index := range *count {
			jobs <- func() {
				must(client.UserDelete(ctx, userName(index)))
				must(client.RoleDelete(ctx, userName(index)))
			}
		}
	default:
		log.Fatalf("unknown work: %s", work)
	}
	close(jobs)
	workers.Wait()
}

// restoreKeys writes the keys of an earlier revision again, unless they exist.
func restoreKeys(ctx context.Context, client *clientv3.Client, jobs chan<- func()) {
	end := clientv3.WithRange(clientv3.GetPrefixRangeEnd(*prefix))
	for from, hasMore := *prefix, true; hasMore; {
		page := must(client.Get(ctx, from, end, clientv3.WithRev(*revision), clientv3.WithLimit(pageKeys)))
		hasMore = page.More
		for keys := page.Kvs; len(keys) > 0; {
			var guards []clientv3.Cmp
			var puts []clientv3.Op
			for size := 0; len(keys) > 0 && len(puts) < txnOperations && size < txnBytes; keys = keys[1:] {
				key := string(keys[0].Key)
				guards = append(guards, clientv3.Compare(clientv3.ModRevision(key), "=", 0))
				puts = append(puts, clientv3.OpPut(key, string(keys[0].Value)))
				size += 2*len(key) + len(keys[0].Value)
				from = key + "\x00"
			}
			jobs <- func() { must(client.Txn(ctx).If(guards...).Then(puts...).Commit()) }
		}
	}
}

// addUser creates a user with a role of its own. Every tenth user has no password.
func addUser(ctx context.Context, client *clientv3.Client, index int) {
	user, password := userName(index), ""
	if index%10 != 0 {
		password = "password-of-" + user
	}
	keys := "/tenants/" + user + "/"
	must(client.RoleAdd(ctx, user))
	must(client.RoleGrantPermission(ctx, user, keys, clientv3.GetPrefixRangeEnd(keys), clientv3.PermissionType(clientv3.PermReadWrite)))
	must(client.UserAddWithOptions(ctx, user, password, &clientv3.UserAddOptions{NoPassword: password == ""}))
	must(client.UserGrantRole(ctx, user, user))
}

func userName(index int) string { return fmt.Sprintf("go-%d", index) }
