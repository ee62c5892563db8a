// How each rule cuts texts into words. Expected are the words of Hugging Face's tokenizers 0.21.4 with the expressions
// of the models' tokenizer.json.
#include <stdio.h>
#include <string.h>

#include "llm/model/text/split.h"
#include "unit/llm/model/text/parts.h"

static const struct {
    const char *rule, *words;  // '|' between them
} cases[] = {
    {"smollm", "I|'ll| say| it|'s| DON|'|T|,| '|tis| |1|2|3|4|5| times"},
    {"smollm", "two| | spaces|\t|\t|tab|\r\n\r\n | end|  \n"},
    {"smollm", "  |7| days|'| x"},
    {"smollm", "x| =| a|[|1|0|]/|b|;| //| done|!!|\n\n|\t|return| |0|.|5|e|-|3|;|\n"},
    {"smollm", "McDonald|'s| HTTPServer| iOS| ÀÉ| çà| ßΣίσ| 中文ABCdef"},
    {"smollm", "a|\u0301|b| |5|٠|Ⅷ| \u00a0|\u3000|x|\u2028|y| '| '|S| '|ſ| '|LL"},
    {"smollm", "مرحبا|،| بالعالم| ok|…|\n|!/|\n"},
    {"gpt-2", "I|'ll| say| it|'s| DON|'|T|,| '|tis| 12345| times"},
    {"gpt-2", "two| | spaces|\t|\t|tab|\r\n\r\n | end|  \n"},
    {"gpt-2", " | 7| days|'| x"},
    {"gpt-2", "x| =| a|[|10|]/|b|;| //| done|!!|\n\n|\t|return| 0|.|5|e|-|3|;|\n"},
    {"gpt-2", "McDonald|'s| HTTPServer| iOS| ÀÉ| çà| ßΣίσ| 中文ABCdef"},
    {"gpt-2", "a|\u0301|b| 5٠Ⅷ| \u00a0|\u3000|x|\u2028|y| '| '|S| '|ſ| '|LL"},
    {"gpt-2", "مرحبا|،| بالعالم| ok|…|\n|!/|\n"},
    {"llama-bpe", "I|'ll| say| it|'s| DON|'T|,| '|tis| |123|45| times"},
    {"llama-bpe", "two| | spaces|\t|\ttab|\r\n\r\n| | end|  \n"},
    {"llama-bpe", " | |7| days|'| x"},
    {"llama-bpe", "x| =| a|[|10|]/|b|;| //| done|!!\n\n|\treturn| |0|.|5|e|-|3|;\n"},
    {"llama-bpe", "McDonald|'s| HTTPServer| iOS| ÀÉ| çà| ßΣίσ| 中文ABCdef"},
    {"llama-bpe", "a|\u0301b| |5٠Ⅷ| \u00a0|\u3000x|\u2028y| '| '|S| '|ſ| '|LL"},
    {"llama-bpe", "مرحبا|،| بالعالم| ok|…\n|!/\n"},
    {"qwen2", "I|'ll| say| it|'s| DON|'T|,| '|tis| |1|2|3|4|5| times"},
    {"qwen2", "two| | spaces|\t|\ttab|\r\n\r\n| | end|  \n"},
    {"qwen2", " | |7| days|'| x"},
    {"qwen2", "x| =| a|[|1|0|]/|b|;| //| done|!!\n\n|\treturn| |0|.|5|e|-|3|;\n"},
    {"qwen2", "McDonald|'s| HTTPServer| iOS| ÀÉ| çà| ßΣίσ| 中文ABCdef"},
    {"qwen2", "a|\u0301b| |5|٠|Ⅷ| \u00a0|\u3000x|\u2028y| '| '|S| '|ſ| '|LL"},
    {"qwen2", "مرحبا|،| بالعالم| ok|…\n|!/\n"},
    {"tekken", "I|'ll| say| it|'s| DON|'T|,| '|tis| |1|2|3|4|5| times"},
    {"tekken", "two| | spaces|\t|\ttab|\r\n\r\n| | end|  \n"},
    {"tekken", " | |7| days|'| x"},
    {"tekken", "x| =| a|[|1|0|]/|b|;| //| done|!!\n\n|\treturn| |0|.|5|e|-|3|;\n"},
    {"tekken", "Mc|Donald|'s| HTTPServer| i|OS| ÀÉ| çà| ß|Σίσ| 中文ABCdef"},
    {"tekken", "a\u0301b| |5|٠|Ⅷ| \u00a0|\u3000x|\u2028y| '| '|S| '|ſ| '|LL"},
    {"tekken", "مرحبا|،| بالعالم| ok|…\n|!/\n"},
    {"pixtral", "Mc|Donald|'s| HTTPServer| i|OS| ÀÉ| çà| ß|Σίσ| 中文ABCdef"},
    {"pixtral", "x| =| a|[|1|0|]/|b|;| //| done|!!\n\n|\treturn| |0|.|5|e|-|3|;\n"},
    {"gpt-4o", "I'll| say| it's| DON'T|,| '|tis| |123|45| times"},
    {"gpt-4o", "two| | spaces|\t|\ttab|\r\n\r\n| | end|  \n"},
    {"gpt-4o", " | |7| days|'| x"},
    {"gpt-4o", "x| =| a|[|10|]/|b|;| //| done|!!\n\n|\treturn| |0|.|5|e|-|3|;\n"},
    {"gpt-4o", "Mc|Donald's| HTTPServer| i|OS| ÀÉ| çà| ß|Σίσ| 中文ABCdef"},
    {"gpt-4o", "a\u0301b| |5٠Ⅷ| \u00a0|\u3000x|\u2028y| '| '|S| '|ſ| '|LL"},
    {"gpt-4o", "مرحبا|،| بالعالم| ok|…\n|!/\n"},
    {"qwen35", "I|'ll| say| it|'s| DON|'T|,| '|tis| |1|2|3|4|5| times"},
    {"qwen35", "two| | spaces|\t|\ttab|\r\n\r\n| | end|  \n"},
    {"qwen35", " | |7| days|'| x"},
    {"qwen35", "x| =| a|[|1|0|]/|b|;| //| done|!!\n\n|\treturn| |0|.|5|e|-|3|;\n"},
    {"qwen35", "McDonald|'s| HTTPServer| iOS| ÀÉ| çà| ßΣίσ| 中文ABCdef"},
    {"qwen35", "a\u0301b| |5|٠|Ⅷ| \u00a0|\u3000x|\u2028y| '| '|S| '|ſ| '|LL"},
    {"qwen35", "مرحبا|،| بالعالم| ok|…\n|!/\n"},
    {"deepseek-v3", "I|'ll| say| it|'s| DON|'T|,| '|tis| |123|45| times"},
    {"deepseek-v3", "two| | spaces|\t|\ttab|\r\n\r\n| | end|  \n"},
    {"deepseek-v3", "  |7| days|'| x"},
    {"deepseek-v3", "x| =| a|[|10|]/|b|;| //| done|!!\n\n|\treturn| |0|.|5|e|-|3|;\n"},
    {"deepseek-v3", "McDonald|'s| HTTPServer| iOS| ÀÉ| çà| ßΣίσ| |中文|ABCdef"},
    {"deepseek-v3", "a\u0301b| |5٠Ⅷ| \u00a0|\u3000x|\u2028y| '| '|S| '|ſ| '|LL"},
    {"deepseek-v3", "مرحبا|،| بالعالم| ok|…\n|!/\n"},
    {"deepseek-llm", "I|'|ll| say| it|'|s| DON|'|T|,| '|tis| |12345| times"},
    {"deepseek-llm", "two| | spaces|\t|\ttab|\r|\n|\r|\n| | end|  |\n"},
    {"deepseek-llm", "  |7| days|'| x"},
    {"deepseek-llm", "x| =| a|[|10|]/|b|;| //| done|!!|\n|\n|\treturn| |0|.|5|e|-|3|;|\n"},
    {"deepseek-llm", "McDonald|'|s| HTTPServer| iOS| ÀÉ| çà| ßΣίσ| |中文|ABCdef"},
    {"deepseek-llm", "a|\u0301|b| |5٠|Ⅷ| \u00a0|\u3000|x|\u2028|y| '| '|S| '|ſ| '|LL"},
    {"deepseek-llm", "مرحبا، بالعالم| ok|…|\n|!/|\n"},
    {"deepseek-coder", "I|'|ll| say| it|'|s| DON|'|T|,| '|tis| |1|2|3|4|5| times"},
    {"deepseek-coder", "two| | spaces|\t|\ttab|\r|\n|\r|\n| | end|  |\n"},
    {"deepseek-coder", "  |7| days|'| x"},
    {"deepseek-coder", "x| =| a|[|1|0|]/|b|;| //| done|!!|\n|\n|\treturn| |0|.|5|e|-|3|;|\n"},
    {"deepseek-coder", "McDonald|'|s| HTTPServer| iOS| ÀÉ| çà| ßΣίσ| |中文|ABCdef"},
    {"deepseek-coder", "a|\u0301|b| |5|٠|Ⅷ| \u00a0|\u3000|x|\u2028|y| '| '|S| '|ſ| '|LL"},
    {"deepseek-coder", "مرحبا|،| بالعالم| ok|…|\n|!/|\n"},
    {"falcon", "I|'|ll| say| it|'|s| DON|'|T|,| |'|tis| |123|45| times"},
    {"falcon", "two| | spaces|\t|\t|tab|\r\n\r\n | end|  \n"},
    {"falcon", " | 7| days|'| x"},
    {"falcon", "x| |=| a|[|10|]/|b|;| |//| done|!!|\n\n|\t|return| 0|.|5|e|-|3|;|\n"},
    {"falcon", "McDonald|'|s| HTTPServer| iOS| ÀÉ| çà| ßΣίσ| 中文ABCdef"},
    {"falcon", "a|\u0301|b| 5٠Ⅷ| \u00a0|\u3000|x|\u2028|y| |'| |'|S| |'|ſ| |'|LL"},
    {"falcon", "مرحبا|،| بالعالم| ok|…|\n|!/|\n"},
    {"bloom", "I'll| say| it's| DON'T|,| 'tis| 12345| times"},
    {"bloom", "two| | spaces|\t\t|tab|\r\n\r\n | end|  \n"},
    {"bloom", " | 7| days'| x"},
    {"bloom", "x| =| a[10]/b;| //| done|!!\n\n\t|return| 0|.|5e-3;|\n"},
    {"bloom", "McDonald's| HTTPServer| iOS| ÀÉ| çà| ßΣίσ| 中文ABCdef"},
    {"bloom", "a\u0301b| 5٠Ⅷ| \u00a0\u3000|x|\u2028|y| '| 'S| 'ſ| 'LL"},
    {"bloom", "مرحبا|،| بالعالم| ok|…\n!|/|\n"},
    {"viking", "I'll| say| it's| DON'T|,| 'tis| |1|2|3|4|5| times"},
    {"viking", "two| | spaces|\t\t|tab|\r\n\r\n | end|  \n"},
    {"viking", " | |7| days'| x"},
    {"viking", "x| =| a[|1|0|]/b;| //| done|!!\n\n\t|return| |0|.|5|e-|3|;|\n"},
    {"viking", "McDonald's| HTTPServer| iOS| ÀÉ| çà| ßΣίσ| 中文ABCdef"},
    {"viking", "a\u0301b| |5|٠|Ⅷ| \u00a0\u3000|x|\u2028|y| '| 'S| 'ſ| 'LL"},
    {"viking", "مرحبا|،| بالعالم| ok|…\n!|/|\n"},
    {"seed-coder", "I|'ll| say| it|'s| DON|'T|,| '|tis| |1|2|3|4|5| times"},
    {"seed-coder", "two| | spaces|\t|\ttab|\r\n\r\n| | end|  \n"},
    {"seed-coder", " | |7| days|'| x"},
    {"seed-coder", "x| =| a|[|1|0|]/|b|;| //| done|!!|\n\n|\treturn| |0|.|5|e|-|3|;|\n"},
    {"seed-coder", "McDonald|'s| HTTPServer| iOS| ÀÉ| çà| ßΣίσ| 中文ABCdef"},
    {"seed-coder", "a|\u0301b| |5|٠|Ⅷ| \u00a0|\u3000x|\u2028y| '| '|S| '|ſ| '|LL"},
    {"seed-coder", "مرحبا|،| بالعالم| ok|…|\n|!/|\n"},
    {"bailingmoe", "I|'ll| say| it|'s| DON|'T|,| '|tis| |1|2|3|4|5| times"},
    {"bailingmoe", "two| | spaces|\t|\ttab|\r\n\r\n| | end|  \n"},
    {"bailingmoe", " | |7| days|'| x"},
    {"bailingmoe", "x| =| a|[|1|0|]/|b|;| //| done|!!\n\n|\treturn| |0|.|5|e|-|3|;\n"},
    {"bailingmoe", "McDonald|'s| HTTPServer| iOS| ÀÉ| çà| ßΣίσ| 中文ABCdef"},
    {"bailingmoe", "a|\u0301b| |5|٠|Ⅷ| \u00a0|\u3000x|\u2028y| '| '|S| '|ſ| '|LL"},
    {"bailingmoe", "مرحبا|،| بالعالم| ok|…\n|!/\n"},
    {"kimi-k2", "I'll| say| it's| DON'T|,| |123|45| times| | and|\r\n\r\n| | end|  \n"},
    {"kimi-k2", "x| =| a|[|10|]/|b|;| //| done|!!\n\n|\treturn| |123|456|7½|.|5| Mc|Donald's| i|OS"},
    {"kimi-k2", "中文|ABC| カナ한국어| ไทย|12๒| a\u0301b| |२३४|५| …、!| مرحبا"},
    {"superbpe", "I'll say it's DON'T, |12|345| times  and\r\n\r\n  end  \n"},
    {"superbpe", "x = a[|10|]/b; // done!!\n\n\treturn |1|234|567½|.|5| McDonald's iOS"},
    {"superbpe", "中文ABC カナ한국어 ไทย|12๒| a\u0301b |२|३४५| …、! مرحبا"},
    {"hy_v4", "I|'ll| say| it|'s| DON|'T|,| |123|45| times| | and|\r\n\r\n| | end|  \n"},
    {"spark2_5", "I|'ll| say| it|'s| DON|'T|,| |1|2|3|4|5| times| | and|\r|\n|\r|\n| | end|  \n"},
    {"spark2_5", "x| =| a|[|1|0|]/|b|;| //| done|!!|\n|\n|\treturn| |1|2|3|4|5|6|7|½|.|5| McDonald|'s| iOS"},
    {"spark2_5", "中文|ABC| |カナ|한국어| ไทย|1|2|๒| a\u0301b| |२|३|४|५| …、!| مرحبا"},
    {"afmoe", "I|'ll| say| it|'s| DON|'T|,| |12|345| times| | and|\r\n\r\n| | end|  \n"},
    {"afmoe", "x| =| a|[|10|]/|b|;| //| done|!!\n\n|\treturn| |1|234|567|½|.|5| McDonald|'s| iOS"},
    {"afmoe", "中文|ABC| |カナ|한국어| |ไทย|12|๒| a\u0301b| |२|३४५| …、!| مرحبا"},
    {"flint", "I'll| say| it's| DON'T|,| |123|45| times| | and|\r\n\r\n| | end|  \n"},
    {"flint", "x| =| a|[|10|]/|b|;| //| done|!!\n\n|\treturn| |123|456|7½|.|5| Mc|Donald's| i|OS"},
    {"flint", "中文|ABC| |カナ|한국어| ไทย|12๒| a\u0301b| |२३४|५| …、!| مرحبا"},
    {"youtu", "I'll| say| it's| DON'T|,| |1|2|3|4|5| times| | and|\r\n\r\n| | end|  \n"},
    {"youtu", "x| =| a|[|1|0|]/|b|;| //| done|!!\n\n|\treturn| |1|2|3|4|5|6|7|½|.|5| Mc|Donald's| i|OS"},
    {"youtu", "中文|ABC| |カナ|한국어| ไทย|1|2|๒| a\u0301b| |२|३|४|५| |…、|!| مرحبا"},
    {"tekken-num3", "I|'ll| say| it|'s| DON|'T|,| |12|345| times| | and|\r\n\r\n| | end|  \n"},
    {"tekken-num3", "x| =| a|[|10|]/|b|;| //| done|!!\n\n|\treturn| |12|345|67½|.|5| Mc|Donald|'s| i|OS"},
    {"tekken-num3", "中文|ABC| カナ한국어| ไทย|12๒| a\u0301b| |२|३४५| …、!| مرحبا"},
    {"minicpm5", "I|'ll| say| it|'s| DON|'T|,| |123|45| times| | and|\r\n\r\n| | end|  \n"},
    {"minicpm5", "x| =| a|[|10|]/|b|;| //| done|!!\n\n|\treturn| |123|456|7½|.|5| McDonald|'s| iOS"},
    {"minicpm5", "中文ABC| カナ한국어| ไทย|12๒| a|\u0301b| |२३४|५| …、!| مرحبا"},
    {"laguna", "I|'ll| say| it|'s| DON|'T|,| |1|2|3|4|5| times| | and|\r|\n|\r|\n| | end|  |\n"},
    {"laguna", "x| =| a|[|1|0|]/|b|;| //| done|!!|\n\n|\treturn| |1|2|3|4|5|6|7|½|.|5| McDonald|'s| iOS"},
    {"laguna", "中文ABC| カナ한국어| ไทย|1|2|๒| a|\u0301b| |२|३|४|५| …、!| مرحبا"},
    {"ufakzeka", "I|'ll| say| it|'s| DON|'T|,| |1|2|3|4|5| times| | and|\r\n\r\n| | end|  \n"},
    {"ufakzeka", "x| =| a|[|1|0|]/|b|;| //| done|!!\n\n|\treturn| |1|2|3|4|5|6|7|½|.|5| McDonald|'s| iOS"},
    {"ufakzeka", "中文ABC| カナ한국어| ไทย|1|2|๒| a|\u0301b| |२|३|४|५| …、!| مرحبا"},
    {"k2-horizon", "I|'ll| say| it|'s| DON|'T|,| |123|45| times| | and|\r\n\r\n| | end|  \n"},
    {"k2-horizon", "x| =| a|[|10|]/|b|;| //| done|!!\n\n|\treturn| |123|456|7½|.|5| McDonald|'s| iOS"},
    {"k2-horizon", "中文ABC| カナ한국어| ไทย|12๒| a\u0301b| |२३४|५| …、!| مرحبا"},
    {"jais-2", "I|'ll| say| it|'s| DON|'T|,| |123|45| times| | and|\r\n\r\n| | end|  \n"},
    {"jais-2", "x| =| a|[|10|]/|b|;| //| done|!!\n\n|\treturn| |123|456|7½|.|5| McDonald|'s| iOS"},
    {"jais-2", "中文ABC| カナ한국어| ไทย|12๒| a|\u0301b| |२३४|५| …、!| مرحبا"},
    {"exaone-moe", "I|'ll| say it|'s| DON|'T|,| |1|2|3|4|5| times| | and|\r\n\r\n| | end|  \n"},
    {"exaone-moe", "x| =| a|[|1|0|]/|b|;| //| done|!!\n|\n|\treturn| |1|2|3|4|5|6|7|½|.|5| McDonald|'s| iOS"},
    {"exaone-moe", "中文ABC カナ한국어 ไทย|1|2|๒| a\u0301b| |२|३|४|५| …、!| مرحبا"},
    {"raon", "I|'|ll say it|'|s DON|'|T|,| |12|345| times| | and|\r\n\r\n| | end|  \n"},
    {"raon", "x| =| a|[|10|]/|b|;| //| done|!!\n\n|\t|return| |12|345|67½|.|5| McDonald|'|s iOS"},
    {"raon", "中文|ABC| カナ|한국어 ไทย|12๒| a\u0301b| |२|३४५| …、!| مرحبا"},
    {"zonos3", "I'll say it's DON'T, |123|45| times| | and\r\n\r\n| | end|  |\n"},
    {"zonos3", "x = a[|10|]/|b;| //| done|!!\n\n|\treturn |123|456|7½|.|5| McDonald's iOS"},
    {"zonos3", "中文ABC カナ한국어 ไทย|12๒| a\u0301b |२३४|५| …、!| مرحبا"},
    {"mellum2", "I|'ll| say| it|'s| DON|'|T|,| |1|2|3|4|5| times| | and|\r\n\r\n | end|  \n"},
    {"glm5", "I|'ll| say| it|'s| DON|'T|,| |123|45| times| | and|\r\n\r\n| | end|  \n"},
    {"inkling2", "I'll| say| it's| DON'T|,| |123|45| times| | and|\r\n\r\n| | end|  \n"},
    {"domyn-edge", "I|'ll| say| it|'s| DON|'T|,| |1|2|3|4|5| times| | and|\r\n\r\n| | end|  \n"},
};

// Writes the words of a text, with '|' between them.
static size_t write_words(const struct splitter *splitter, struct slice text, char *out, size_t room)
{
    struct split_walk walk = {0};
    const uint8_t *end = text.data + text.size;
    size_t written = 0;
    for (const uint8_t *at = text.data; at < end;) {
        const size_t step = split_next(splitter, &walk, at, end);
        assert_in_range(step, 1, end - at);
        written += (size_t)snprintf(out + written, room - written, "%s%.*s", at > text.data ? "|" : "", (int)step, at);
        at += step;
    }
    return written;
}

// Also of the text in two parts, cut where it may be.
static void words_are_those_of_the_reference(void **state)
{
    struct unicode *u = unicode_new();
    size_t cuts = 0;
    assert_non_null(u);
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        char text[256], words[256] = "";
        size_t size = 0;
        for (const char *c = cases[i].words; *c; c++)
            if (*c != '|') text[size++] = *c;
        const struct slice whole = {(const uint8_t *)text, size};
        const struct split_rule *rule = split_find(of(cases[i].rule));
        assert_non_null(rule);
        struct splitter splitter;
        assert_int_equal(splitter_open(&splitter, rule, u), CORE_ERR_OK);
        write_words(&splitter, whole, words, sizeof words);
        assert_string_equal(words, cases[i].words);
        const size_t cut = split_cut(&splitter, whole);
        if (cut) {
            size_t written = write_words(&splitter, (struct slice){whole.data, cut}, words, sizeof words);
            words[written++] = '|';
            write_words(&splitter, (struct slice){whole.data + cut, size - cut}, words + written,
                        sizeof words - written);
            assert_string_equal(words, cases[i].words);
            cuts++;
        }
        splitter_close(&splitter);
    }
    assert_true(cuts > 0);
    unicode_free(u);
}

static void rules_are_found_by_whole_names(void **state)
{
    static const char *const unknown[] = {"", "llama", "qwen", "smollm gpt-2", " ", "glm"};
    for (size_t i = 0; i < sizeof unknown / sizeof unknown[0]; i++)
        assert_null(split_find((struct slice){(const uint8_t *)unknown[i], strlen(unknown[i])}));
    assert_ptr_equal(split_find((struct slice){(const uint8_t *)"llama-bpe", 9}),
                     split_find((struct slice){(const uint8_t *)"llama3", 6}));
}

const struct CMUnitTest split_tests[] = {
    cmocka_unit_test(words_are_those_of_the_reference),
    cmocka_unit_test(rules_are_found_by_whole_names),
    {0},
};
