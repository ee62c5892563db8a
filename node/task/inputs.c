#include "node/task/inputs.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "core/check.h"
#include "core/signed.h"
#include "runs/task/task.h"
#include "node/sandbox/pack.h"

enum { VERSION = 1, ENTRY_SIZE = 1 + 8 + 4, ROOM_LEAST = 16 };
enum { KIND_FILE, KIND_PROGRAM, KIND_FOLDER, KIND_IN_PLACE };

static void free_all(struct task_input *list, uint32_t count)
{
    for (uint32_t i = 0; i < count; i++) free(list[i].name);
    free(list);
}

void task_inputs_free(struct task_inputs *inputs)
{
    free_all(inputs->sent, inputs->sent_count);
    free_all(inputs->parts, inputs->part_count);
    part_table_free(&inputs->table);
    *inputs = (struct task_inputs){0};
}

enum core_err task_inputs_add(struct task_inputs *inputs, bool sent, const struct task_input *input)
{
    struct task_input **list = sent ? &inputs->sent : &inputs->parts;
    uint32_t *count = sent ? &inputs->sent_count : &inputs->part_count;
    if (*count == 0 || (*count >= ROOM_LEAST && (*count & (*count - 1)) == 0)) {  // the array is full at powers of two
        const size_t room = *count ? 2 * (size_t)*count : ROOM_LEAST;
        struct task_input *grown = realloc(*list, room * sizeof *grown);
        if (!grown) return CORE_ERR_NO_MEMORY;
        *list = grown;
    }
    struct task_input copy = *input;
    copy.name = strdup(input->name);
    if (!copy.name) return CORE_ERR_NO_MEMORY;
    (*list)[(*count)++] = copy;
    return CORE_ERR_OK;
}

static size_t size_of(const struct task_input *list, uint32_t count)
{
    size_t size = 4;
    for (uint32_t i = 0; i < count; i++)
        size += ENTRY_SIZE + (list[i].in_place ? INPUT_TIME_SIZE : CORE_HASH_SIZE) + strlen(list[i].name);
    return size;
}

static void write_list(struct writer *w, const struct task_input *list, uint32_t count)
{
    write_u32(w, count);
    for (uint32_t i = 0; i < count; i++) {
        write_u8(w, list[i].in_place  ? KIND_IN_PLACE
                    : list[i].folder  ? KIND_FOLDER
                    : list[i].program ? KIND_PROGRAM
                                      : KIND_FILE);
        write_u64(w, list[i].size);
        if (list[i].in_place) {
            write_u64(w, (uint64_t)list[i].changed_s);
            write_u32(w, list[i].changed_ns);
        } else {
            write_hash(w, &list[i].object);
        }
        write_slice(w, (struct slice){(const uint8_t *)list[i].name, strlen(list[i].name)});
    }
}

enum core_err task_inputs_write(const struct task_inputs *inputs, uint8_t **bytes, size_t *size)
{
    *size =
        1 + size_of(inputs->sent, inputs->sent_count) + size_of(inputs->parts, inputs->part_count) + inputs->table.size;
    if (*size > INPUTS_LIMIT) return CORE_ERR_TOO_LARGE;
    *bytes = malloc(*size);
    if (!*bytes) return CORE_ERR_NO_MEMORY;
    struct writer w = writer_over(*bytes, *size);
    write_u8(&w, VERSION);
    write_list(&w, inputs->sent, inputs->sent_count);
    write_list(&w, inputs->parts, inputs->part_count);
    if (inputs->table.size) write_bytes(&w, inputs->table.bytes, inputs->table.size);
    check(!w.overflowed && w.size == *size);
    return CORE_ERR_OK;
}

static enum core_err read_list(struct reader *r, bool sent, struct task_inputs *inputs)
{
    const uint32_t count = read_u32(r);
    if (count > (sent ? INPUTS_SENT_MAX : TASK_PARTS_MAX)) return CORE_ERR_MALFORMED;
    for (uint32_t i = 0; i < count; i++) {
        char name[INPUT_NAME_MAX + 1];
        const uint8_t kind = read_u8(r);
        struct task_input input = {.name = name, .program = kind == KIND_PROGRAM, .folder = kind == KIND_FOLDER};
        input.size = read_u64(r);
        input.in_place = !sent && kind == KIND_IN_PLACE;
        if (input.in_place) {
            input.changed_s = (int64_t)read_u64(r);
            input.changed_ns = read_u32(r);
        } else {
            input.object = read_hash(r);
        }
        const struct slice text = read_slice(r, INPUT_NAME_MAX);
        if (r->failed || (!input.in_place && kind > (sent ? KIND_FOLDER : KIND_PROGRAM))) return CORE_ERR_MALFORMED;
        memcpy(name, text.data, text.size);
        name[text.size] = 0;
        const char *relative = name + (input.in_place && name[0] == '/');
        if (memchr(name, 0, text.size) || !pack_path_stays_inside(relative) || (sent && strchr(name, '/')))
            return CORE_ERR_MALFORMED;
        enum core_err err = task_inputs_add(inputs, sent, &input);
        if (err) return err;
    }
    return CORE_ERR_OK;
}

enum core_err task_inputs_read(struct slice bytes, struct task_inputs *inputs)
{
    struct reader r = reader_over(bytes.data, bytes.size);
    *inputs = (struct task_inputs){0};
    if (read_u8(&r) != VERSION) return CORE_ERR_UNKNOWN_VERSION;
    enum core_err err = read_list(&r, true, inputs);
    if (!err) err = read_list(&r, false, inputs);
    if (err || reader_finished(&r)) return err;
    err = r.failed ? CORE_ERR_MALFORMED : part_table_read((struct slice){r.data + r.at, r.size - r.at}, &inputs->table);
    const uint32_t files = inputs->table.file_column ? inputs->table.rows : 0;
    return !err && inputs->part_count != files ? CORE_ERR_MALFORMED : err;
}

const char *task_part_name(const struct task_inputs *inputs, uint64_t first, uint32_t digits, uint32_t part, char *out)
{
    if (part < inputs->part_count)
        snprintf(out, INPUT_NAME_MAX + 1, "%s", inputs->parts[part].name);
    else
        snprintf(out, INPUT_NAME_MAX + 1, "%0*llu", (int)digits, (unsigned long long)(first + part));
    return out;
}
