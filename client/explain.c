#include "client/explain.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

static _Thread_local char sentence[1024];

const char *mycel_explain(void)
{
    return sentence;
}

int explain(enum mycel_error err, const char *format, ...)
{
    va_list args;
    va_start(args, format);
    vsnprintf(sentence, sizeof sentence, format, args);
    va_end(args);
    return (int)err;
}

enum mycel_error error_of_core(enum core_err err)
{
    switch (err) {
    case CORE_ERR_OK: return MYCEL_OK;
    case CORE_ERR_USAGE:
    case CORE_ERR_TOO_SHORT: return MYCEL_USAGE;
    case CORE_ERR_NO_DAEMON: return MYCEL_NO_PEER;
    case CORE_ERR_NOT_FOUND: return MYCEL_NOT_FOUND;
    case CORE_ERR_UNREACHABLE: return MYCEL_UNREACHABLE;
    case CORE_ERR_TIMED_OUT: return MYCEL_TIMED_OUT;
    case CORE_ERR_INTERRUPTED: return MYCEL_CANCELLED;
    case CORE_ERR_LIMIT:
    case CORE_ERR_WOULD_BLOCK:
    case CORE_ERR_TOO_LARGE: return MYCEL_LIMIT;
    case CORE_ERR_NO_MEMORY: return MYCEL_NO_MEMORY;
    case CORE_ERR_FAILED:
    case CORE_ERR_PARTLY:
    case CORE_ERR_NO_SPACE:
    case CORE_ERR_NO_FILES:
    case CORE_ERR_IO: return MYCEL_IO;
    case CORE_ERR_UNKNOWN_VERSION:
    case CORE_ERR_UNKNOWN_TYPE:
    case CORE_ERR_UNSUPPORTED: return MYCEL_UNSUPPORTED;
    default: return MYCEL_REFUSED;
    }
}

enum mycel_error error_of_name(const char *name)
{
    for (int err = 0; err < CORE_ERR_COUNT; err++)
        if (strcmp(core_error_name((enum core_err)err), name) == 0) return error_of_core((enum core_err)err);
    return MYCEL_REFUSED;
}
