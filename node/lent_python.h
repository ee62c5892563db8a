// The lent Python environment (`--lend-python`): a virtual environment, or a prefix such as conda's, in which others'
// training scripts run. They see only its programs, headers and libraries, since its top folder may hold settings with
// tokens, such as pip.conf. So they run its real interpreter, and add its packages to their path. Any thread.
#ifndef NODE_LENT_PYTHON_H
#define NODE_LENT_PYTHON_H

#include <limits.h>

#include "node/lent_reach.h"

struct lent_python {
    char top[PATH_MAX], interpreter[PATH_MAX];  // without links
    bool is_isolated;                           // the interpreter's own packages aren't part of it
    struct lent_reach folders;                  // that a sandbox must show
};

// Looks at the disk. False: `why` has a sentence.
bool lent_python_find(struct lent_python *python, const char *folder, char why[LENT_WHY_SIZE]);

#endif
