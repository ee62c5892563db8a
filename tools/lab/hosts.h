// Virtual hosts from network namespaces, to test a mesh on one machine over a network with limits and faults.
//
// A set of hosts has a tag. Host K (from 1) is the network namespace `mycel-TAG-K`, in which you can run any program:
// `ip netns exec mycel-TAG-K CMD` or `mycel lab hosts exec K --tag TAG -- CMD`. Its device is eth0 with the address
// 10.77.0.K, and eth0 counts the bytes on the wire. All hosts are connected to one router, the namespace
// `mycel-TAG-net`. The machine's own network isn't changed, and sets with different tags are isolated.
//
//     host K                mycel-TAG-net                        host L
//     [eth0: tbf up] --veth-- [hK] -> [relay] -> [nft] -> [hL: tbf down] --veth-- [eth0]
//
// relay: a process that delays each packet by the latency from K to L (tools/lab/relay.h); only if there is a delay.
// nft: drops packets of cut connections and simulated losses, silently for both sides. ARP entries are static and IPv6
// is off, so an idle host sends and receives no packets.
//
// The requested settings are in a file (tools/lab/hosts_state.h), from which `list` reads and the kernel is configured.
// hosts_down finds all remains by their tag, also after a killed command.
//
// Needs root (or its capabilities over network and mounts) and the programs ip, tc and nft. Every function blocks; one
// thread. `why` gets the error and a remedy.
#ifndef TOOLS_LAB_HOSTS_H
#define TOOLS_LAB_HOSTS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "core/error.h"

enum { HOSTS_MAX = 254, HOSTS_TAG_SIZE = 24, HOSTS_NAME_SIZE = 48, HOSTS_ADDRESS_SIZE = 16, HOSTS_WHY_SIZE = 512 };

struct hosts_options {
    unsigned count;           // 1 to HOSTS_MAX
    uint64_t rate_bits;       // bits a second, for each host and direction; 0: no limit
    uint32_t delay_us;        // one way, between any two hosts
    uint32_t loss_millionth;  // loss of arriving packets, in millionths
};

// Letters, digits and '_', 1 to 20 of them.
bool hosts_tag_valid(const char *tag);
// "mycel-TAG-K"; number 0: the router's.
char *hosts_name(char out[HOSTS_NAME_SIZE], const char *tag, unsigned number);
// "10.77.0.K". After hosts_readdress, a host has 10.77.GENERATION.K.
char *hosts_address(char out[HOSTS_ADDRESS_SIZE], unsigned number, unsigned generation);

// Creates the hosts of `tag`; existing ones stay. All get the given limits, and all cuts are removed.
CORE_MUST_USE enum core_err hosts_up(const char *tag, const struct hosts_options *options, char why[HOSTS_WHY_SIZE]);
// Ends all processes in the hosts, and removes the hosts and everything else with the tag. Fine if there is nothing.
CORE_MUST_USE enum core_err hosts_down(const char *tag, char why[HOSTS_WHY_SIZE]);
// Number of hosts: namespaces from 1 on without a gap.
unsigned hosts_count(const char *tag);
// The namespace of host `number` for spawn_start_in() and setns(); -1 if there is none. The caller closes it.
int hosts_open(const char *tag, unsigned number);
// The current address of host `number`.
char *hosts_address_now(char out[HOSTS_ADDRESS_SIZE], const char *tag, unsigned number);
// Replaces the address of host `number` by a new one, which `address` gets.
CORE_MUST_USE enum core_err hosts_readdress(const char *tag, unsigned number, char address[HOSTS_ADDRESS_SIZE],
                                            char why[HOSTS_WHY_SIZE]);

// ---- selection of hosts, and faults of their traffic ----

// Connections between hosts. Parsed from "K" or "A..B" (between those hosts and all others), "X-Y" (between X and Y,
// both ways) or "X->Y" (what X sends to Y), where X and Y are K or A..B.
struct hosts_ways {
    bool from[HOSTS_MAX + 1];
    bool to[HOSTS_MAX + 1];
    bool both;   // also from `to` to `from`
    bool alone;  // no second side was given
};

// CORE_ERR_USAGE with `why` for an invalid text, or a host above `count`. `text` NULL: between all hosts.
CORE_MUST_USE enum core_err hosts_ways_parse(struct hosts_ways *ways, const char *text, unsigned count,
                                             char why[HOSTS_WHY_SIZE]);

// Cuts these connections, so that packets are lost silently; or restores them.
CORE_MUST_USE enum core_err hosts_cut(const char *tag, const struct hosts_ways *ways, bool cut,
                                      char why[HOSTS_WHY_SIZE]);
// Sets the latency of further packets on these connections.
CORE_MUST_USE enum core_err hosts_delay(const char *tag, const struct hosts_ways *ways, uint32_t delay_us,
                                        char why[HOSTS_WHY_SIZE]);
// Set the rate, for each direction, and the loss of arriving packets for the hosts in `from`. CORE_ERR_USAGE if `ways`
// has two sides.
CORE_MUST_USE enum core_err hosts_rate(const char *tag, const struct hosts_ways *ways, uint64_t rate_bits,
                                       char why[HOSTS_WHY_SIZE]);
CORE_MUST_USE enum core_err hosts_loss(const char *tag, const struct hosts_ways *ways, uint32_t millionth,
                                       char why[HOSTS_WHY_SIZE]);

#endif
