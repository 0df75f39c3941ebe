// Package chaos disturbs groups of three brokers under traffic and checks that they keep their promises.
//
// A round brings one fault, repairs it, and waits until the brokers are in sync and their logs are equal byte for
// byte. Every five rounds hold one kill, freeze, partition, full disk and clock step. A group lives for ten rounds.
// Then package history checks all that its clients saw, and wheelmq store check reads the stores.
//
// A group's seed fixes its faults and messages, but not their timing. To repeat the group of a subtest:
//
//	go test -v ./chaos -run TestChaos -rounds 10 -seed 1234
package chaos
