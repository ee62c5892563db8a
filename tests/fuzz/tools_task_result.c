// A small result that a member's report carries, valid or spoiled. If it is read without unpacking, its texts lie
// within it, and its files have plain names.
#include "core/check.h"
#include "fuzz/input.h"
#include "tools/task/task_result.h"

static size_t write_result(uint8_t *bytes, size_t room)
{
    static const struct {
        uint8_t kind, size;
        const char *path;
    } entries[] = {{0, 1, "err"}, {2, 0, "files"}, {0, 2, "files/a"}, {0, 3, "out"}};
    struct writer w = writer_over(bytes, room);
    write_bytes(&w, "mycel folder v1\n", 16);
    write_u32(&w, sizeof entries / sizeof *entries);
    for (size_t i = 0; i < sizeof entries / sizeof *entries; i++) {
        write_u8(&w, entries[i].kind);
        write_u64(&w, entries[i].size);
        write_slice(&w, (struct slice){(const uint8_t *)entries[i].path, strlen(entries[i].path)});
    }
    write_bytes(&w, "eaaout", 6);
    return w.size;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static uint8_t bytes[TASK_CARRIED_MAX + 1];
    static char digits[2 * sizeof bytes + 1];
    static struct task_result result;
    struct reader in = reader_over(data, size);
    hex_encode(digits, bytes, input_spoil(&in, bytes, write_result(bytes, sizeof bytes), sizeof bytes));
    json_t *report = json_pack("{s:s}", "carried", digits), *names = json_array();
    const bool is_open = task_result_open_packed(report, &result);
    check(is_open || size > 0);
    if (is_open) {
        struct task_text texts[2];
        task_result_texts(&result, texts);
        for (int i = 0; i < 2; i++) check(texts[i].at <= result.size && texts[i].size <= result.size - texts[i].at);
        const size_t files = task_result_files(&result, names, 16);
        check(size > 0 || (files == 1 && texts[0].size == 3 && texts[1].size == 1));
        for (size_t i = 0; i < json_array_size(names); i++) {
            const char *name = json_string_value(json_array_get(names, i));
            check(name[0] && !strchr(name, '/') && strcmp(name, "..") != 0);
        }
        task_texts_close(texts);
        task_result_drop(&result);
    }
    json_decref(names);
    json_decref(report);
    return 0;
}
