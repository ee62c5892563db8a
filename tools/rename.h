// rename: a peer gets another name (node/home/rename.h).
#ifndef TOOLS_RENAME_H
#define TOOLS_RENAME_H

#include "tools/cli/call.h"

// For a member that joins again: says that its name stays, if the command line has another.
void rename_say_name_stays(const struct call *call);

#endif
