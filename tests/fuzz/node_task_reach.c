// Any bytes as a task's reach, as the values of its variables, as its list of inputs, and as an order to the holder.
#include <stdlib.h>

#include "core/check.h"
#include "core/path.h"
#include "input.h"
#include "node/task/inputs.h"
#include "node/task/reach_order.h"
#include "node/sandbox/holder.h"

static void try_reach(struct reader *in)
{
    static struct owned_reach copy;
    struct task_reach reach = {0};
    struct task_folder f;
    reach.folders = input_bytes(in, 255);
    reach.variables = input_bytes(in, 255);
    reach.workdir = input_bytes(in, 255);
    const struct slice values = input_bytes(in, 255);
    const struct core_hash hash = hash_bytes(values.data, values.size);
    if (reach.variables.size) reach.values_hash = (struct slice){hash.bytes, sizeof hash.bytes};
    if (!task_reach_is_sound(&reach)) return;
    owned_reach_copy(&copy, &reach);
    for (size_t at = 0; task_reach_next_folder(&copy.reach, &at, &f);) {
        char clean[REACH_PATH_SIZE];
        check(path_make_clean("/", f.path, clean, sizeof clean) && strcmp(clean, f.path) == 0);
    }
    if (!variables_match(values, &reach)) return;
    size_t value = VARIABLES_SALT;
    for (size_t at = 0; task_reach_next_variable(&reach, &at);) value += strlen((const char *)values.data + value) + 1;
    check(value == values.size);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static struct holder_order order;
    struct reader in = reader_over(data, size);
    struct task_inputs inputs;
    try_reach(&in);
    if (!task_inputs_read((struct slice){data, size}, &inputs))
        for (uint32_t i = 0; i < inputs.part_count; i++)
            check(inputs.parts[i].in_place || inputs.parts[i].name[0] != '/');
    task_inputs_free(&inputs);
    if (holder_order_read(data, size, "/t", &order) && order.order.reach)
        for (size_t i = 0; i < order.reach.folder_count; i++) check(path_is_clean(order.reach.folders[i].path));
    return 0;
}
