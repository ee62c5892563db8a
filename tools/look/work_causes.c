#include "tools/look/work_causes.h"

#include "tools/cli/client.h"

enum { CAUSES_SHOWN = 5 };

// Thousands of jobs may wait for the same reason, so it is printed once.
void work_say_causes(const struct output *out, json_t *rows, const char *details_verb)
{
    json_t *by_cause = json_object(), *row, *group;
    const char *cause;
    size_t i, shown = 0;
    json_array_foreach(rows, i, row)
    {
        cause = field_text(json_object_get(row, "waiting"), "cause", field_text(row, "waiting", NULL));
        if (!cause) continue;
        if (!json_object_get(by_cause, cause)) json_object_set_new(by_cause, cause, json_array());
        json_array_append(json_object_get(by_cause, cause), row);
    }
    json_object_foreach(by_cause, cause, group)
    {
        const char *id = field_text(json_array_get(group, 0), "id", "");
        if (shown++ == CAUSES_SHOWN) {
            output_note(out, "'mycel %s ID' says why the others wait.", details_verb);
            break;
        }
        if (json_array_size(group) == 1)
            output_note(out, "%.8s waits: %s.", id, cause);
        else
            output_note(out, "%.8s and %zu more wait: %s.", id, json_array_size(group) - 1, cause);
    }
    json_decref(by_cause);
}
