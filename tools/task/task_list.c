#include "tools/task/task_list.h"

#include <errno.h>
#include <fcntl.h>
#include <stdarg.h>
#include <stdlib.h>
#include <unistd.h>

#include "core/check.h"
#include "core/text.h"
#include "runs/task/task.h"
#include "node/task/inputs.h"
#include "tools/text/converter.h"

enum { FILE_BYTES_MAX = 128 << 20, READ_SIZE = 1 << 16, NUMBER_SIZE = 64 };

int task_refuse(const struct call *call, const char *format, ...)
{
    char text[2 * INPUT_NAME_MAX];
    va_list list;
    va_start(list, format);
    vsnprintf(text, sizeof text, format, list);
    va_end(list);
    output_error(&call->out, "USAGE", "%s", text);
    return core_error_exit(CORE_ERR_USAGE);
}

void task_list_add(struct task_list *list, struct slice cell)
{
    if (list->cell_count == list->room) {
        list->room = 2 * list->room + 16;
        list->cells = realloc(list->cells, list->room * sizeof *list->cells);
        check(list->cells);
    }
    char *copy = strndup(cell.size ? (const char *)cell.data : "", cell.size);
    check(copy);
    list->cells[list->cell_count++] = copy;
    if (!list->columns) list->columns = 1;
}

size_t task_list_rows(const struct task_list *list)
{
    return list->columns ? list->cell_count / list->columns : 0;
}

void task_list_free(struct task_list *list)
{
    for (size_t i = 0; i < list->cell_count; i++) free(list->cells[i]);
    for (size_t i = 0; i < PART_COLUMNS_MAX; i++) free(list->names[i]);
    free(list->cells);
    *list = (struct task_list){0};
}

// ---- numbers ----

bool task_range(const char *text, uint64_t *from, uint64_t *to, uint32_t *digits)
{
    char *end;
    if (text[strspn(text, "0123456789-")] || text[0] == '-' || !strchr(text, '-')) return false;
    errno = 0;
    *from = strtoull(text, &end, 10);
    if (*end != '-' || !end[1]) return false;
    const char *last = end + 1;
    const size_t first_size = (size_t)(end - text), last_size = strlen(last);
    *to = strtoull(last, &end, 10);
    const bool zeros = (text[0] == '0' && first_size > 1) || (last[0] == '0' && last_size > 1);
    if (digits) *digits = zeros ? (uint32_t)(first_size > last_size ? first_size : last_size) : 0;
    return !*end && !errno;
}

bool task_list_is_numbers(const char *text)
{
    return text[0] >= '0' && text[0] <= '9' && !text[strspn(text, "0123456789-:,")] && strpbrk(text, ":,");
}

// Adds "7", "5-7" or "1-100:20". It stops behind the most parts that a task can have.
static bool add_numbers(struct task_list *list, char *item)
{
    char *colon = strchr(item, ':'), number[NUMBER_SIZE];
    uint64_t from, to, step = 1;
    uint32_t digits;
    if (!colon && args_read_number(item, &from)) {
        task_list_add(list, text_slice(item));
        return true;
    }
    if (colon) *colon = 0;
    if (colon && (!args_read_number(colon + 1, &step) || !step)) return false;
    if (!task_range(item, &from, &to, &digits) || from > to || to > INT64_MAX) return false;
    for (uint64_t n = from; n <= to && list->cell_count <= TASK_PARTS_MAX; n += step) {
        snprintf(number, sizeof number, "%0*llu", (int)digits, (unsigned long long)n);
        task_list_add(list, text_slice(number));
    }
    return true;
}

int task_list_of_numbers(const struct call *call, const char *text, struct task_list *list)
{
    char *copy = strdup(text), *rest = copy;
    bool good = true;
    check(copy);
    while (good && rest) good = add_numbers(list, strsep(&rest, ","));
    free(copy);
    return good ? 0 : task_refuse(call, "invalid --each %s: expected ascending numbers, as 1-100:20 or 1,3,5-7", text);
}

// ---- texts ----

int task_list_of_commas(const struct call *call, const char *text, struct task_list *list)
{
    struct text_buffer item = {0};
    bool has_empty_item = false;
    for (const char *c = text;; c++) {
        if (*c && *c != ',') {
            c += c[0] == '\\' && c[1] == ',';
            text_buffer_add(&item, (struct slice){(const uint8_t *)c, 1});
            continue;
        }
        has_empty_item |= !item.size;
        if (item.size) task_list_add(list, text_buffer_from(&item, 0));
        item.size = 0;
        if (!*c) break;
    }
    text_buffer_free(&item);
    if (!list->cell_count) return task_refuse(call, "--list '%s' has no parts", text);
    if (!has_empty_item) return 0;
    return task_refuse(call, "--list '%s' has an empty value; remove its comma, or give the values as a --table", text);
}

int task_list_read(const struct call *call, const char *path, struct text_buffer *text)
{
    uint8_t buffer[READ_SIZE];
    const bool is_input = strcmp(path, "-") == 0;
    if (is_input && args_has(&call->args, "attached"))
        return task_refuse(call, "--attached needs standard input; give the parts in a file");
    if (is_input && isatty(STDIN_FILENO)) output_note(&call->out, "Type the parts, one a line; Ctrl-D ends them.");
    const int fd = is_input ? STDIN_FILENO : open(path, O_RDONLY | O_CLOEXEC);
    ssize_t n = -1;
    while (fd >= 0 && text->size <= FILE_BYTES_MAX && (n = read(fd, buffer, sizeof buffer)) > 0)
        text_buffer_add(text, (struct slice){buffer, (size_t)n});
    const int error = errno;
    if (fd >= 0 && !is_input) close(fd);
    if (n < 0) return task_refuse(call, "'%s' cannot be read: %s", path, strerror(error));
    if (n > 0) return task_refuse(call, "'%s' has more than %d MB of parts", path, FILE_BYTES_MAX >> 20);
    if (!text->size) return task_refuse(call, "%s has no parts: it is empty", is_input ? "standard input" : path);
    const char *encoding = converter_marked(text_buffer_from(text, 0));
    if (encoding && !converter_replace(text, 0, encoding))
        return task_refuse(call, "'%s' is " CONVERTER_MISSING, path, encoding);
    size_t marks = 0;  // A program that converts a marked file may add a second mark.
    for (size_t mark; (mark = text_mark((const char *)text->data + marks, text->size - marks));) marks += mark;
    memmove(text->data, text->data + marks, text->size -= marks);
    return 0;
}

int task_list_of_lines(const struct call *call, const char *path, struct task_list *list)
{
    struct text_buffer text = {0};
    const bool has_zeros = args_has(&call->args, "null");
    int status = task_list_read(call, path, &text);
    struct slice rest = text_buffer_from(&text, 0);
    if (!status && !has_zeros && memchr(rest.data, 0, rest.size))
        status = task_refuse(call, "'%s' has zero bytes; if they end the parts, give --null", path);
    const int end = status || has_zeros ? 0 : memchr(rest.data, '\n', rest.size) ? '\n' : '\r';
    while (!status && rest.size && list->cell_count <= TASK_PARTS_MAX) {
        const uint8_t *found = memchr(rest.data, end, rest.size);
        struct slice line = {rest.data, found ? (size_t)(found - rest.data) : rest.size};
        rest = text_from(rest, line.size + (found != NULL));
        if (!has_zeros && text_ends(line, "\r")) line.size--;
        if (line.size) task_list_add(list, line);
    }
    if (!status && !list->cell_count) status = task_refuse(call, "'%s' has no parts: its lines are empty", path);
    text_buffer_free(&text);
    return status;
}
