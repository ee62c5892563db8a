// Handlers for the signals of faults, which other libraries of the process may replace at any time.
//
// Each handler that is replaced gets an entry point of ours, which passes foreign faults on to it. A library that
// restores or calls the entry point that it found so reaches the handler from before its time, and never itself. The
// replaced handler runs with its own mask, and with the effects of its SA_RESETHAND and SA_NODEFER.
#ifndef HIP_ARRAYS_CORES_SIGNALS_H
#define HIP_ARRAYS_CORES_SIGNALS_H

#include <signal.h>
#include <stdbool.h>

// Runs in a signal's handler. False: the signal is foreign, and goes to the handler that was replaced.
typedef bool array_signal_handler(int number, const siginfo_t *info);

// Makes `handler` the first to get these signals, unless it is already. A process has one such function. A signal's
// 17th different handler stays in its place. Any thread, and safe in a signal's handler.
void array_signals_claim(array_signal_handler *handler);
void array_signals_fill_others(sigset_t *set);  // with all signals but those of faults
bool array_signals_are_blocked(void);           // one of those, in the calling thread

#endif
