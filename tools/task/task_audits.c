#include "tools/task/task_audits.h"

#include "tools/cli/client.h"

const char *task_audits_check_flags(const struct args *args)
{
    const uint64_t percent = args_number(args, "audits", 0);
    if (percent > 100) return "--audits must be 0 to 100 percent";
    if (percent && args_number(args, "replicas", 1) > 1)
        return "--replicas 2 repeats every part already; leave out --audits";
    return NULL;
}

void task_audits_note(const struct output *out, const json_t *audits)
{
    const json_t *devices = json_object_get(audits, "devices");
    const size_t count = json_array_size(devices);
    const char *unit = field_text(json_array_get(devices, 0), "device", NULL) ? "device" : "member";
    output_note(out, "Audited %.0f of %.0f parts, from %zu %s%s.", field_number(audits, "audited", 0),
                field_number(audits, "parts", 0), count, unit, count == 1 ? "" : "s");
}
