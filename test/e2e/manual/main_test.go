package manual

import (
	"os"
	"testing"

	"github.com/kevydb/kevy/internal/testkit/proc"
)

func TestMain(m *testing.M) { os.Exit(proc.Main(m)) }
