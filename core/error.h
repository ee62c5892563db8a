// List of all operating errors. A programmer's error is `check()`; hostile bytes give CORE_ERR_MALFORMED or one of the
// errors beside it, count against their sender, and never trip a check.
#ifndef CORE_ERROR_H
#define CORE_ERROR_H

#include <stdbool.h>

// X(name, exit status of the command line, message for a person)
#define CORE_ERRORS(X)                                \
    X(OK, 0, "done")                                  \
    X(FAILED, 1, "failed")                            \
    X(USAGE, 2, "wrong usage")                        \
    X(NO_DAEMON, 3, "no daemon answers in this home") \
    X(REFUSED, 4, "refused")                          \
    X(UNREACHABLE, 5, "unreachable")                  \
    X(TIMED_OUT, 5, "timed out")                      \
    X(VERIFY_FAILED, 6, "verification failed")        \
    X(PARTLY, 7, "partly done")                       \
    X(INTERRUPTED, 130, "interrupted")                \
    X(NO_MEMORY, 1, "out of memory")                  \
    X(NO_SPACE, 1, "no space left on the device")     \
    X(IO, 1, "input/output error")                    \
    X(NOT_FOUND, 1, "not found")                      \
    X(EXISTS, 4, "already exists")                    \
    X(IN_USE, 4, "in use by another process")         \
    X(LIMIT, 4, "limit reached")                      \
    X(WOULD_BLOCK, 1, "would block")                  \
    X(TRUNCATED, 4, "truncated")                      \
    X(MALFORMED, 4, "malformed")                      \
    X(UNKNOWN_VERSION, 4, "unknown version")          \
    X(UNKNOWN_TYPE, 4, "unknown type")                \
    X(WRONG_MESH, 4, "for another mesh")              \
    X(BAD_SIGNATURE, 4, "invalid signature")          \
    X(EXPIRED, 4, "expired")                          \
    X(USED_UP, 4, "used up")                          \
    X(REVOKED, 4, "revoked")                          \
    X(TOO_LARGE, 4, "too large")                      \
    X(TOO_SHORT, 4, "too short")                      \
    X(NON_FINITE, 1, "a number is not finite")        \
    X(UNSUPPORTED, 2, "not supported here")           \
    X(NO_FILES, 1, "too many open files")

enum core_err {
#define CORE_ERROR_ENUM(name, exit_status, text) CORE_ERR_##name,
    CORE_ERRORS(CORE_ERROR_ENUM)
#undef CORE_ERROR_ENUM
        CORE_ERR_COUNT
};

// The message of `err`, never NULL; "unknown error" for a number outside the list.
const char *core_error_text(enum core_err err);

// The exit status that the command line gives for `err` (docs: command reference).
int core_error_exit(enum core_err err);

// The enum's name without its prefix ("NO_SPACE"), for logs and JSON.
const char *core_error_name(enum core_err err);

// NO_SPACE for ENOSPC and EDQUOT, NOT_FOUND for ENOENT, NO_MEMORY for ENOMEM, NO_FILES for EMFILE and ENFILE, EXISTS
// for EEXIST, otherwise IO.
enum core_err core_error_from_errno(int number);

// True for a lack of memory, disk space or open files: the data isn't at fault, and a later try may succeed.
bool core_error_is_shortage(enum core_err err);

#define CORE_MUST_USE __attribute__((warn_unused_result))

#endif
