// Package sweep measures the server CPU time of every command on kevy, Redis and Valkey, and lists
// the worst ratios first. Package compare starts the servers, and bench.Load sends the requests.
//
// A group (table.go) has data of one type, and rows of commands for that data. A cell is one row at
// one size. The groups in loads.go are whole loads, as applications send them. Those in
// settings.go measure GET and SET under common settings. Those in table_huge.go measure small
// commands on huge keys: alone, in MULTI, in a script and beside long replies (mode.go).
//
// # Rows
//
// A row is one or more commands, separated by semicolons. One connection repeats the row, in
// pipelines. A pass is one time through the row. It must leave the key at its size, so a command
// that removes something is paired with one that adds. Words in braces stand for values:
//
//	{i}      the number of a random element, the same in the whole pass
//	{j}      the number of a random element, drawn for each place
//	{n}      the number of the pass
//	{row}    the number of the row in its group
//	{size}   the number of elements
//	{half}   half of that
//	{middle} the number of the element in the middle
//	{text}   {size} random letters; {64B} and {512B} are so many letters
//	{get}    the server's reply to GET key; {dump} is that to DUMP key
//	{spare}  the port of another server
//	{e}      each element's number: the command is repeated, or only its words after "..."
//	{e+half} the same, plus {half}
//	{place}  the longitude and latitude of element {e}
//
// The numbers of elements and passes have 12 digits, with leading zeros. "8* COMMAND" sends a
// command eight times.
//
// # No cell measures nothing
//
// A cell fails if the size of its key changes. It also fails if any reply has an error, a nil, an
// empty part, or an integer below 1. "COMMAND -> 0" accepts zeros, and "COMMAND -> any" accepts all
// but errors. A test checks that the writing commands of each row change data.
//
// # Commands that log what they produce
//
// Redis logs COPY as one short command. kevy logs the elements of the copy. So for such a command
// the other servers also write the same elements to a new key (allowance.go).
package sweep
