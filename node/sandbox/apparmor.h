// Ubuntu's restriction of user namespaces by AppArmor, which stops bubblewrap until root loads its profile. Any thread.
#ifndef NODE_SANDBOX_APPARMOR_H
#define NODE_SANDBOX_APPARMOR_H

#include <stdbool.h>

#define APPARMOR_CAUSE "AppArmor restricts namespaces"

bool apparmor_restricts(void);  // MYCEL_SYSTEM names another root for /proc.
// True if it does, and this message of bubblewrap is one that follows from that.
bool apparmor_explains(const char *failure);

#endif
