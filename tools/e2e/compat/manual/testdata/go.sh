# The second block is a function for the first program, and the third its test.
mkdir shout
cat 1.go 2.go >shout/main.go
cp 3.go shout/main_test.go
# This is an upgrade step from breaks.txt.
sed 's/typed.Mutate(ctx, board, "draft", /typed.MutateOrCreate(ctx, board, "draft", "", /' 4.go >findings.go
go run -C "$TREE" "$PWD/shout/main.go"
go test -C "$TREE" -vet=off "$PWD/shout/main.go" "$PWD/shout/main_test.go"
go run -C "$TREE" "$PWD/findings.go"
