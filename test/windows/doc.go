// Package windows tests bin/wheelmq.exe through its commands. tools/test-windows.sh builds that binary and runs the tests.
package windows
