// A warning for detached jobs on systems whose logind kills all processes of a login at its end.
#ifndef TOOLS_JOB_LOGOUT_H
#define TOOLS_JOB_LOGOUT_H

void logout_warn_if_fatal(void);  // on stderr

#endif
