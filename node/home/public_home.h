// Homes of a public mesh. A steward's home gets its key and card first, and its charter once all cards are known, or by
// `join` if it replaces a steward. A guest's home is made by `join`. Main thread; the functions block, as in node.h.
//
//   empty -init-> card -init with all cards, or join after the vote-> steward
//   empty -join-> guest
#ifndef NODE_HOME_PUBLIC_HOME_H
#define NODE_HOME_PUBLIC_HOME_H

#include "mesh/identity/card.h"
#include "node/home/home.h"
#include "node/node.h"

// Gives the home a key and a card, unless it has them. The card has the addresses in `peer->advertise`, or else this
// machine's best. EXISTS: the home has another peer, or a card that differs from the options.
CORE_MUST_USE enum core_err public_home_card(const struct node_init_options *o, const struct node_options *peer,
                                             struct card *card, struct node_created *created, struct node_failure *why);
// Founds the mesh of the home's card and `cards`, which may hold that card, too.
CORE_MUST_USE enum core_err public_home_found(const char *path, const struct card *cards, uint32_t count,
                                              struct charter *charter, struct node_created *created,
                                              struct node_failure *why);
// Joins by the link in `o->token`, through any steward that answers rightly. A home with a card becomes a steward's.
CORE_MUST_USE enum core_err public_home_join(const struct node_join_options *o, struct node_created *created,
                                             bool *is_steward, struct node_failure *why);

// The mirrors that `join` has named to a guest's owner. Its peer may be running. Errors of home_write.
#define PUBLIC_HOME_MIRRORS "mirrors"
CORE_MUST_USE enum core_err public_home_set_mirrors(const char *home, const char *mirrors);

// ---- for public_home.c and public_join.c ----
// Opens and locks a home that has a card, and reads the card and the key.
CORE_MUST_USE enum core_err public_home_open(struct home *home, const char *path, struct card *card,
                                             struct core_key *key, struct node_failure *why);
// Writes a steward's certificate, and then the charter, with which the home belongs to the mesh.
CORE_MUST_USE enum core_err public_home_install(const struct home *home, const struct charter *charter,
                                                const struct core_key *key, const char *name, struct node_failure *why);

#endif
