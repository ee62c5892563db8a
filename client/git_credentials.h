// Masks for the credentials in Git's files, which a job's hosts get without them (docs/files.md). A mask keeps the
// text's size, and changes no text that has no credential. Pure; the bytes may be anything.
//
// libmycel exports the functions for the Python package; they may change with each release.
#ifndef CLIENT_GIT_CREDENTIALS_H
#define CLIENT_GIT_CREDENTIALS_H

#include <stddef.h>

// For a whole file in the syntax of git-config(1), or DVC's. Secret settings become spaces, and URLs lose their logins.
void mycel_git_mask_config(char *text, size_t size);
// For any part of a log. The logins in its URLs become asterisks.
void mycel_git_mask_urls(char *text, size_t size);

#endif
