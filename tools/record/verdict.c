#include "tools/record/verdict.h"

#include <stdlib.h>
#include <string.h>

#include "tools/cli/client.h"

int record_refuse(const struct call *call, const char *path, enum core_err err, const char *why)
{
    char *safe = *why ? strdup(why) : NULL;
    if (safe) output_safe(safe);
    output_error(&call->out, core_error_name(err), "%s: %s%s", path, safe ? safe : core_error_text(err),
                 err == CORE_ERR_VERIFY_FAILED ? "; don't believe this record" : "");
    free(safe);
    return core_error_exit(err);
}

const char *record_member_name(const json_t *member)
{
    return field_text(member, "name", "somebody without a certificate here");
}
