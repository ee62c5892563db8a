// Links to the stewards of a public mesh. Every guest and every steward keeps one to each steward of the roster, dials
// the addresses of its card with a growing pause, and closes the link of one that is replaced. Loop's thread.
#ifndef NODE_NET_STEWARD_LINKS_H
#define NODE_NET_STEWARD_LINKS_H

#include <stdint.h>

struct network;

void steward_links_second(struct network *net);
uint32_t steward_links_up(const struct network *net);       // the number of linked stewards
uint32_t steward_links_present(const struct network *net);  // the same, with this peer if it is one

#endif
