#include "unit/llm/model/text/parts.h"

int main(void)
{
    static const struct {
        const char *name;
        const struct CMUnitTest *tests;
    } parts[] = {{"split", split_tests},           {"unicode", unicode_tests},
                 {"tokenizer", tokenizer_tests},   {"chat", chat_tests},
                 {"corpus", corpus_tests},         {"lesson parts", lesson_tests},
                 {"lesson windows", window_tests}, {"row packer", packer_tests}};
    int failed = 0;
    for (size_t i = 0; i < sizeof parts / sizeof parts[0]; i++) {
        size_t count = 0;
        while (parts[i].tests[count].test_func) count++;
        failed += _cmocka_run_group_tests(parts[i].name, parts[i].tests, count, NULL, NULL);
    }
    return failed;
}
