// Command driver takes a URL and a limit in ms. ../../doc.go has the protocol.
package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"log"
	"os"
	"strings"
	"sync"
	"time"

	"github.com/kevydb/kevy/kevycache"
)

var loads sync.Map // channels by id

func load(id string, keys ...string) (string, error) {
	loaded := make(chan string)
	loads.Store(id, loaded)
	fmt.Println("load", id, strings.Join(keys, ","))
	if value := <-loaded; value != "error" {
		return value, nil
	}
	return "", errors.New("error")
}

func done(id, value string, err error) {
	if err != nil {
		value = err.Error()
	}
	fmt.Println("done", id, value)
}

func get(cache *kevycache.Cache[string], id, key string) {
	value, err := cache.Get(context.Background(), key, func(_ context.Context, key string) (string, error) {
		return load(id, key)
	})
	done(id, value, err)
}

func many(cache *kevycache.Cache[string], id string, keys []string) {
	values, err := cache.GetMany(context.Background(), keys, func(_ context.Context, keys []string) ([]string, error) {
		values, err := load(id, keys...)
		return strings.Split(values, ","), err
	})
	done(id, strings.Join(values, ","), err)
}

func main() {
	o := kevycache.Options{Prefixes: []string{"user:"}}
	o.MaxStaleness, _ = time.ParseDuration(os.Args[2] + "ms")
	cache, err := kevycache.Open[string](context.Background(), os.Args[1], o)
	if err != nil {
		log.Fatal(err)
	}
	for in := bufio.NewScanner(os.Stdin); in.Scan(); {
		switch words := strings.Fields(in.Text()); words[0] {
		case "get":
			go get(cache, words[1], words[2])
		case "many":
			go many(cache, words[1], strings.Split(words[2], ","))
		case "loaded":
			loaded, _ := loads.LoadAndDelete(words[1])
			loaded.(chan string) <- words[2]
		case "invalidate":
			cache.Invalidate(words[2])
			fmt.Println("done", words[1], "-")
		}
	}
}
