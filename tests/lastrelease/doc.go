// Package lastrelease runs the tests of the last release against today's program and libraries:
//
//	go test ./tests/lastrelease -v -timeout 3h -tier quick
//	go test ./tests/lastrelease -v -tier all -packages ./tests/integration/workers -tests Libraries
//
// It copies the working tree, but takes the tests, and the manual and examples that they follow,
// from the release's commit. The copy has none of the release's other code. So an old test meets
// today's code whether it builds the program, imports a package or loads a library.
//
// A test that fails is repeated alone, because its flaws of timing cannot be fixed any more. A
// package that does not build, panics or times out is an error, and so is a missing tool.
//
// expected_test.go lists the wrong results that the release's tests expect. Each entry corrects one
// expectation, so the rest of its test or transcript still counts.
package lastrelease
