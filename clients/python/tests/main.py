"""TestLibraries in tests/integration starts the servers, and runs this file."""

import os
import sys
import unittest

# With --buffer, only the tests that fail show their output.
folder = os.path.dirname(__file__)
unittest.main(None, argv=["main", "discover", "--buffer", "--start-directory", folder, *sys.argv[1:]])
