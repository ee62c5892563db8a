// Kernel configuration for a tag's hosts, by the programs ip, tc and nft. Internal to tools/lab/hosts*. One thread.
#ifndef TOOLS_LAB_HOSTS_KERNEL_H
#define TOOLS_LAB_HOSTS_KERNEL_H

#include "tools/lab/hosts_state.h"

enum { HOSTS_OUTSIDE = -1, HOSTS_ROUTER = 0 };  // places beside a host's number

// A growing text with lines for a program's standard input.
struct hosts_script {
    char *text;
    size_t size;
    size_t capacity;
};

__attribute__((format(printf, 2, 3))) void hosts_script_add(struct hosts_script *s, const char *format, ...);
void hosts_script_free(struct hosts_script *s);

// Runs `program` ("ip", "tc" or "nft") with the script, in a host, in the router or in this machine's network; then
// empties the script. `force`: ignores lines that fail.
CORE_MUST_USE enum core_err hosts_script_run(struct hosts_script *s, const char *tag, int place, const char *program,
                                             bool force, char why[HOSTS_WHY_SIZE]);
// CORE_ERR_UNSUPPORTED with `why` if a program is missing, or has no permission.
CORE_MUST_USE enum core_err hosts_kernel_ready(char why[HOSTS_WHY_SIZE]);
// Writes `value` into /proc/sys/net/NAME of a place.
CORE_MUST_USE enum core_err hosts_kernel_set(const char *tag, int place, const char *name, const char *value);

// These functions apply the state to the kernel.
CORE_MUST_USE enum core_err hosts_kernel_drops(const char *tag, const struct hosts_table *table,
                                               char why[HOSTS_WHY_SIZE]);
// If any host has packet loss, all hosts send single packets, so that the loss affects these and not segments of
// several packets.
CORE_MUST_USE enum core_err hosts_kernel_segments(const char *tag, const struct hosts_table *table,
                                                  char why[HOSTS_WHY_SIZE]);
CORE_MUST_USE enum core_err hosts_kernel_rate(const char *tag, const struct hosts_table *table, unsigned number,
                                              char why[HOSTS_WHY_SIZE]);
CORE_MUST_USE enum core_err hosts_kernel_delays(const char *tag, struct hosts_state *state, char why[HOSTS_WHY_SIZE]);

#endif
