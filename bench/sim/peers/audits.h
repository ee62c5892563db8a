// Simulation of audits (`mycel sim audits`): compares the rate at which members check each other's work with the
// formula, and tests that faults never exclude an honest member.
#ifndef BENCH_SIM_PEERS_AUDITS_H
#define BENCH_SIM_PEERS_AUDITS_H

int audits_main(int argc, char **argv);  // the exit status

#endif
