// HOME/standings: this peer's table of standings (core/standings.h), which is `standings` of struct runtime. Its rows
// about this peer itself are what `doctor` shows. Loop's thread.
#ifndef NODE_HOME_STANDINGS_FILE_H
#define NODE_HOME_STANDINGS_FILE_H

#include "core/sign.h"

struct checks;
struct peer;
struct runtime;

void standings_file_restore(struct runtime *rt);
// Writes the table if it has changed. Call it once a second, and at the end.
void standings_file_save(struct runtime *rt);
// Adds a finding for each device of `self` that was outvoted in the last 30 days.
void standings_file_check(const struct runtime *rt, const struct peer *peer, const struct core_id *self,
                          struct checks *c);

#endif
