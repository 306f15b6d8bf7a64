"""TestLibraries in tests/integration starts the servers, and runs this file."""

import os
import sys
import unittest

unittest.main(None, argv=["main", "discover", "--start-directory", os.path.dirname(__file__), *sys.argv[1:]])
