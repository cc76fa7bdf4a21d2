package fromredis

import "strings"

// streamOptions has the options of XADD and XTRIM, and how many words each has. MAXLEN and MINID
// have one more if ~ or = follows.
var streamOptions = map[string]int{
	"NOMKSTREAM": 1, "KEEPREF": 1, "DELREF": 1, "ACKED": 1, "MAXLEN": 2, "MINID": 2, "LIMIT": 2, "IDMP": 3, "IDMPAUTO": 2,
}

// asClientSends rewrites an XADD or XTRIM that a server has propagated, so that it passes the
// checks for clients. It returns nil for an XADD that added nothing.
//
// The server has replaced * by the entry's ID, and an approximate trim by the exact one that it has
// done. It has kept the options that led to these results, and its replicas ignore them. So LIMIT,
// IDMP and IDMPAUTO are removed.
func asClientSends(args [][]byte) [][]byte {
	at := min(2, len(args))
	own := append(make([][]byte, 0, len(args)), args[:at]...)
	hasProducer := false
	for at+1 < len(args) {
		option := strings.ToUpper(string(args[at]))
		n := streamOptions[option]
		if next := string(args[at+1]); (option == "MAXLEN" || option == "MINID") && (next == "~" || next == "=") {
			n++
		}
		if n == 0 || at+n > len(args) { // the entry's ID, or something that the planner refuses
			break
		}
		switch option {
		case "IDMP", "IDMPAUTO":
			hasProducer = true
		case "LIMIT":
		default:
			own = append(own, args[at:at+n]...)
		}
		at += n
	}

	// The ID is still * if the producer had sent the entry before.
	if hasProducer && at < len(args) && string(args[at]) == "*" {
		return nil
	}
	return append(own, args[at:]...)
}
