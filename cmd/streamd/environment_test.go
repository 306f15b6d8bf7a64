package main

import (
	"testing"

	"github.com/streamd/streamd/tests/suite"
)

func TestMain(m *testing.M) {
	suite.CleanEnvironment()
	m.Run()
}
