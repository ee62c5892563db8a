// Offers (docs/tables.md), as the commands for texts meet them: both have their names in `data ls`. One thread.
#ifndef TOOLS_STORE_OFFERS_H
#define TOOLS_STORE_OFFERS_H

#include "tools/cli/call.h"

// This peer's offers, and with `others` those that it remembers of other members. False also if no peer answers.
bool offers_have(const struct call *call, const char *name, bool others);
// Prints that `flag` takes no offer, and returns the exit status.
int offers_refuse(const struct call *call, const char *name, const char *flag);
// Adds "offers", and with --all "offered", to the answer of `data`. Returns the exit status.
int offers_ask(struct call *call, json_t *answer);
void offers_print(const struct call *call, const json_t *answer);

#endif
