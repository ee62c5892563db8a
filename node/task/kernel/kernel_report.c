#include "node/task/kernel/kernel_report.h"

#include <stdlib.h>

#include "core/json_values.h"
#include "hip/user/formats/results.h"
#include "node/control/names.h"
#include "node/protocol.h"
#include "node/task/kernel/kernel_task.h"

enum { PREVIEW_BYTES = 256 << 10, PREVIEW_VALUES = 3 };

bool kernel_report_title(struct slice program, char *out, size_t size)
{
    struct kernel_task k;
    if (!kernel_task_read(&k, program)) return false;
    snprintf(out, size, "kernel %s over %llu", k.name, (unsigned long long)k.plan.launch.over);
    return true;
}

static bool are_single_numbers(const struct kernel_results *results, const struct kernel_launch *launch)
{
    uint32_t numbers = 0;
    for (uint32_t i = 0; i < launch->count; i++) {
        if (launch->arguments[i].kind == KERNEL_HITS || results->of[i].count > 1) return false;
        numbers += results->of[i].count;
    }
    return numbers > 0;
}

// NULL: the bytes aren't a total of this kernel, or its results aren't as asked.
static json_t *results_text(struct slice program, struct slice total, bool only_numbers)
{
    struct kernel_task k;
    struct kernel_results results = {0};
    struct slice totals = {0};
    char *text = NULL;
    size_t size;
    const bool read = total.size <= PREVIEW_BYTES && kernel_task_read(&k, program) &&
                      !kernel_total_split(&k.plan, total, &totals, NULL) &&
                      !kernel_results_read(&results, &k.plan.launch, totals);
    const bool is_shown = read && (!only_numbers || are_single_numbers(&results, &k.plan.launch));
    FILE *to = is_shown ? open_memstream(&text, &size) : NULL;
    if (to) kernel_results_text(to, &results, &k.plan.launch, PREVIEW_VALUES, ", ");
    json_t *preview = to && !fclose(to) ? json_string(text) : NULL;
    if (read) kernel_results_free(&results);
    free((void *)(uintptr_t)totals.data);
    free(text);
    return preview;
}

json_t *kernel_report_preview(const struct task_spec *spec, struct slice total)
{
    json_t *preview = results_text(spec->program, total, false);
    return preview ? preview : json_null();
}

json_t *kernel_report_numbers(struct slice program, struct slice total)
{
    return results_text(program, total, true);
}

void kernel_report_progress(const struct job *job, json_t *progress)
{
    struct task_status status;
    struct task_total total;
    struct kernel_task k;
    struct slice totals;
    task_status(job, &status);
    if (!task_total_of(job, &total) || !total.here || total.size > PREVIEW_BYTES ||
        !kernel_task_read(&k, status.spec->program) || kernel_total_split(&k.plan, total.bytes, &totals, NULL))
        return;
    char *digits = malloc(2 * totals.size + 1);
    if (digits) hex_encode(digits, totals.data, totals.size);
    if (digits) json_object_set_new(progress, "totals", json_string(digits));
    free(digits);
    free((void *)(uintptr_t)totals.data);
}

static void add_to(json_t *row, const char *key, uint64_t number)
{
    json_t *sum = json_object_get(row, key);
    json_integer_set(sum, json_integer_value(sum) + (json_int_t)number);
}

json_t *kernel_report_devices(const struct tasks *all, const struct job *job)
{
    struct task_status status;
    struct kernel_task k;
    json_t *rows = json_object(), *list = json_array();
    task_status(job, &status);
    const bool sound = kernel_task_read(&k, status.spec->program) && k.plan.parts == task_spec_distinct(status.spec);
    for (uint32_t p = 0; sound && p < status.spec->parts; p++) {
        struct task_part_result r;
        char key[2 * CORE_ID_SIZE + 3], peer[64], device[TASK_DEVICE_NAME_SIZE];
        if (!task_part_result(job, p, &r) || r.outcome != TASK_PART_DONE) continue;
        hex_encode(key, r.worker.bytes, CORE_ID_SIZE);
        hex_encode(key + 2 * (size_t)CORE_ID_SIZE, &r.device, 1);
        if (!json_object_get(rows, key)) {
            json_t *row =
                json_pack("{s:s, s:o, s:s, s:i, s:i, s:i}", "peer", member_name(all->protocol->peer, &r.worker, peer),
                          "peer_id", json_id(&r.worker), "device", task_device_name(r.device, device), "parts", 0,
                          "blocks", 0, "busy_us", 0);
            json_object_set(rows, key, row);
            json_array_append_new(list, row);
        }
        json_t *row = json_object_get(rows, key);
        add_to(row, "parts", 1);
        add_to(row, "blocks", launcher_blocks(&k.plan, p % k.plan.parts));
        add_to(row, "busy_us", r.took_us);
    }
    json_decref(rows);
    return list;
}
