#include "tools/task/task_names.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "core/file.h"
#include "tools/task/task_result.h"

static json_t *range_json(uint64_t first, uint32_t digits)
{
    return json_pack("{s:I, s:i}", "first", (json_int_t)first, "digits", (int)digits);
}

static json_t *table_json(const struct part_table *table)
{
    char name[INPUT_NAME_MAX + 1];
    struct part_row row;
    json_t *names = json_array(), *numbers = json_array();
    for (uint32_t i = 0; i < table->rows; i++) {
        part_table_name(table, i, name, sizeof name);
        part_table_row(table, i, NULL, &row);
        json_array_append_new(names, output_text(name));
        json_array_append_new(numbers, json_integer(row.number));
    }
    return json_pack("{s:o, s:o}", "names", names, "numbers", numbers);
}

json_t *task_names_of_parts(const struct task_parts *parts)
{
    if (parts->numbered) return range_json(parts->first, parts->digits);
    if (parts->table.rows) return table_json(&parts->table);
    json_t *names = json_array();
    for (uint64_t i = 0; i < parts->count; i++) json_array_append_new(names, output_text(parts->names[i]));
    return json_pack("{s:o}", "names", names);
}

static int fetch_inputs(struct call *call, const char *object, struct task_inputs *inputs)
{
    struct stat st;
    int fd;
    const int status = task_object_fetch(call, object, &fd);
    if (status) return status;
    uint8_t *bytes = fstat(fd, &st) ? NULL : malloc((size_t)st.st_size + 1);
    enum core_err err = bytes ? file_read_at(fd, bytes, (size_t)st.st_size, 0) : CORE_ERR_NO_MEMORY;
    if (!err) err = task_inputs_read((struct slice){bytes, (size_t)st.st_size}, inputs);
    free(bytes);
    close(fd);
    if (!err) return 0;
    output_error(&call->out, core_error_name(err), "the task's list of files cannot be read: %s", core_error_text(err));
    return core_error_exit(err);
}

int task_names_fetch(struct call *call, const json_t *task, json_t **names)
{
    const char *object = field_text(task, "inputs", NULL);
    const uint64_t first = (uint64_t)field_number(task, "first", 0);
    const bool is_missing = object && (!task_has_results(task) || field_true(task, "restricted"));
    struct task_inputs inputs = {0};
    const int status = object && !is_missing ? fetch_inputs(call, object, &inputs) : 0;
    if (status || (is_missing && !first)) {
        *names = json_object();
    } else if (inputs.table.rows) {
        *names = table_json(&inputs.table);
    } else if (inputs.part_count) {
        json_t *list = json_array();
        for (uint32_t i = 0; i < inputs.part_count; i++) json_array_append_new(list, output_text(inputs.parts[i].name));
        *names = json_pack("{s:o}", "names", list);
    } else {
        *names = range_json(first, (uint32_t)field_number(task, "digits", 0));
    }
    task_inputs_free(&inputs);
    return status;
}

const char *task_names_get(const json_t *names, uint64_t part, char number[TEXT_SIZE])
{
    const char *name = json_string_value(json_array_get(json_object_get(names, "names"), part));
    const json_t *first = json_object_get(names, "first");
    if (name) return name;
    if (first)
        snprintf(number, TEXT_SIZE, "%0*llu", (int)field_number(names, "digits", 0),
                 (unsigned long long)json_integer_value(first) + part);
    else
        snprintf(number, TEXT_SIZE, "#%llu", (unsigned long long)part + 1);
    return number;
}

uint64_t task_names_number(const json_t *names, uint64_t part)
{
    const json_t *number = json_array_get(json_object_get(names, "numbers"), part);
    return number ? (uint64_t)json_integer_value(number) : part + 1;
}
