package main

import (
	"strconv"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// decimalFlag is an integer flag that does not take a leading zero for octal.
type decimalFlag struct{ pflag.Value }

// Set implements pflag.Value.
func (f decimalFlag) Set(text string) error {
	// The flag itself reads the forms that are not decimal, such as 0x10.
	if n, err := strconv.ParseInt(strings.ReplaceAll(text, "_", ""), 10, 64); err == nil {
		text = strconv.FormatInt(n, 10)
	}
	return f.Value.Set(text)
}

// readDecimals makes the integer flags of a command decimal.
func readDecimals(cmd *cobra.Command) {
	wrap := func(f *pflag.Flag) {
		if strings.HasPrefix(f.Value.Type(), "int") {
			f.Value = decimalFlag{f.Value}
		}
	}
	cmd.Flags().VisitAll(wrap)
	cmd.PersistentFlags().VisitAll(wrap)
}
