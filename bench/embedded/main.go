// Command embedded compares the CPU time of kevy as a library with that of other Go stores. It is a
// module of its own, so that programs which import kevy don't depend on those stores.
//
// Each round opens one store after the other, so no store pays for the heap or the background work
// of another one. The figures are medians over the rounds.
package main

import (
	"errors"
	"flag"
	"fmt"
	"io"
	"log"
	"os"
	"regexp"
	"runtime/pprof"
	"slices"
	"strings"
	"time"
)

var (
	rounds   = flag.Int("rounds", 5, "turns of each store")
	turnTime = flag.Duration("time", 300*time.Millisecond, "CPU time for each row in a turn")
	keyCount = flag.Int("keys", 100_000, "number of keys, a multiple of 100")
	rowNames = flag.String("rows", "", "regular expression: only these rows")
	peers    = flag.String("peers", "buntdb,bbolt,badger,pebble", "the stores beside kevy")
	profile  = flag.String("cpuprofile", "", "write a CPU profile to this file")
)

func main() {
	flag.Parse()
	if os.Getenv("BENCH_SHORT") != "" {
		*rounds, *keyCount = 1, 1000
		*turnTime = time.Millisecond
	}
	if err := run(os.Stdout); err != nil {
		log.Fatal(err)
	}
}

func run(out io.Writer) error {
	match, err := regexp.Compile(*rowNames)
	if err != nil {
		return fmt.Errorf("-rows: %w", err)
	}
	rows := slices.DeleteFunc(allRows(), func(r row) bool { return !match.MatchString(r.name) })
	if len(rows) == 0 || *rounds < 1 || *keyCount < perPrefix || *keyCount%perPrefix != 0 {
		return errors.New("-rows must match a row, -rounds must be above 0, and -keys a multiple of 100")
	}
	names := strings.FieldsFunc("kevy,"+*peers, func(r rune) bool { return r == ',' })
	if i := slices.IndexFunc(names, func(name string) bool { return openers[name] == nil }); i >= 0 {
		return fmt.Errorf("-peers: unknown store %q", names[i])
	}

	if *profile != "" {
		f, err := os.Create(*profile)
		if err != nil {
			return err
		}
		defer f.Close()
		if err := pprof.StartCPUProfile(f); err != nil {
			return err
		}
		defer pprof.StopCPUProfile()
	}

	// Each round begins with another store.
	turns, data := map[string][][]cost{}, newData(*keyCount)
	for round := range *rounds {
		for i := range names {
			name := names[(round+i)%len(names)]
			costs, err := turn(openers[name], data, rows)
			if err != nil {
				return fmt.Errorf("%s: %w", name, err)
			}
			turns[name] = append(turns[name], costs)
		}
	}
	report(out, rows, names[1:], turns)
	return nil
}

// report writes a Markdown table. A ratio is kevy's time divided by the peer's in the same round.
func report(out io.Writer, rows []row, peers []string, turns map[string][][]cost) {
	head := append([]string{"call", "goroutines", "kevy, µs", "allocations"}, peers...)
	fmt.Fprintf(out, "| %s |\n|%s\n", strings.Join(head, " | "), strings.Repeat("---|", len(head)))
	own := turns["kevy"]
	for i, r := range rows {
		fmt.Fprintf(out, "| %s | %d | %.2f | %.0f |", r.name, r.goroutines,
			median(func(round int) float64 { return own[round][i].micros }),
			median(func(round int) float64 { return own[round][i].allocations }))
		for _, peer := range peers {
			fmt.Fprintf(out, " %.2f |",
				median(func(round int) float64 { return own[round][i].micros / turns[peer][round][i].micros }))
		}
		fmt.Fprintln(out)
	}
}

func median(of func(round int) float64) float64 {
	values := make([]float64, *rounds)
	for i := range values {
		values[i] = of(i)
	}
	slices.Sort(values)
	return values[len(values)/2]
}
