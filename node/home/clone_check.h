// Detection of copied or restored homes. Such a peer may have lost votes that it signed after the copy was made, so in
// a run that it decides alone it asks all others first (runs/ledger/chain/recall.c).
//
// HOME/made contains the time of its own creation, according to the file system. Copying creates new files, so in a
// copy the two differ. This can't detect a restored snapshot of a whole disk, and some file systems don't record the
// time. Loop's thread.
#ifndef NODE_HOME_CLONE_CHECK_H
#define NODE_HOME_CLONE_CHECK_H

#include "node/home/home.h"

// Call it at the start. Writes the file if it is missing. True: the home is a copy.
bool clone_check_look(const struct home *home);
// The others have told this peer what it had lost: from now on this home counts as the original.
void clone_check_over(const struct home *home);

#endif
