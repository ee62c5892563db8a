// The forms that answers are asked to have: which texts their grammars let through, which are refused by which field's
// name, and that whatever is written by chance along a schema is JSON to another reader.
#include "llm/api/dialect.h"
#include "llm/api/read.h"
#include "llm/api/schema.h"

#include <stdio.h>
#include <string.h>

#include "unit_test.h"

#include "core/json_text.h"
#include "core/philox.h"
#include "llm/model/answer/grammar_mask.h"

#define PERSON                                                                                                         \
    "{\"type\":\"object\",\"properties\":{\"name\":{\"type\":\"string\"},\"age\":{\"type\":\"integer\",\"minimum\":0}" \
    ","                                                                                                                \
    "\"tags\":{\"type\":\"array\",\"items\":{\"enum\":[\"a\",\"ab\"]},\"maxItems\":2}},\"required\":[\"name\"],"       \
    "\"additionalProperties\":false}"
#define TREE                                                                                                           \
    "{\"type\":\"object\",\"properties\":{\"next\":{\"anyOf\":[{\"$ref\":\"#\"},{\"type\":\"null\"}]}},\"required\":[" \
    "\"next\"]}"

// `text` NULL: any object. `ignored` is told what isn't kept to.
static struct grammar *compile_and_tell(const char *text, bool strict, char ignored[REQUEST_IGNORED_SIZE],
                                        struct request_error *why)
{
    json_error_t error;
    json_t *schema =
        text ? json_from_text((struct slice){(const uint8_t *)text, strlen(text)}, JSON_DECODE_ANY, &error) : NULL;
    assert_true(schema || !text);
    struct grammar *g = grammar_new();
    struct schemas *s = schemas_open(g, "f", ignored, why);
    assert_non_null(s);
    if (!schemas_finish(s, grammar_call(g, schemas_rule(s, schema, "f", strict), GRAMMAR_RETURN))) {
        grammar_free(g);
        g = NULL;
    }
    schemas_close(s);
    json_decref(schema);
    return g;
}

static struct grammar *compile(const char *text, bool strict, struct request_error *why)
{
    char ignored[REQUEST_IGNORED_SIZE] = "";
    return compile_and_tell(text, strict, ignored, why);
}

static bool lets_through(const struct grammar *g, const char *text)
{
    struct grammar_state p;
    assert_int_equal(grammar_state_open(&p, g), CORE_ERR_OK);
    bool good = true;
    for (; *text && good; text++)
        good = grammar_state_advance(&p, (struct slice){(const uint8_t *)text, 1}) == CORE_ERR_OK;
    good = good && grammar_state_may_end(&p);
    grammar_state_close(&p);
    return good;
}

static const struct {
    const char *schema, *yes[5], *no[8];
} fits[] = {
    {PERSON,
     {"{\"name\":\"\"}", "{\"name\": \"J\xc3\xb6 \\u00e9\\n\", \"age\": 30}",
      "{\"name\":\"x\",\"tags\":[\"a\",\"ab\"]}"},
     {"{}", "{\"age\":3}", "{\"name\":\"x\",\"age\":-3}", "{\"name\":\"x\",\"tags\":[\"a\",\"a\",\"a\"]}",
      "{\"name\":\"x\",\"more\":1}", "{\"name\":\"\xc3\"}", "{\"name\":\"x\",}", "{\"name\":\"x\"} "}},
    {TREE,
     {"{\"next\":null}", "{\"next\":{\"next\":{\"next\":null}}}"},
     {"{\"next\":{}}", "{\"next\":{\"next\":null}"}},
    {"{\"type\":[\"integer\",\"null\"],\"minimum\":-1,\"exclusiveMaximum\":2}",
     {"-1", "0", "1", "null"},
     {"2", "-2", "10", "nul"}},
    {"{\"type\":\"integer\",\"minimum\":97,\"maximum\":12034}",
     {"97", "100", "999", "12034", "9999"},
     {"96", "0", "-97", "12035", "12100", "20000", "100000", "097"}},
    {"{\"type\":\"integer\",\"minimum\":-9007199254740991,\"maximum\":9007199254740991}",
     {"-9007199254740991", "0", "7", "9007199254740991", "-12"},
     {"9007199254740992", "-9007199254740992", "10000000000000000", "1.5", "00"}},
    {"{\"type\":\"integer\",\"minimum\":0,\"maximum\":18446744073709551615}", {"0", "4294967296"}, {"-1", "1.5"}},
    {"{\"type\":\"integer\",\"maximum\":-5}", {"-5", "-12"}, {"-4", "5", "0"}},
    {"{\"type\":\"number\",\"minimum\":0,\"maximum\":1}", {"0", "0.25", "1"}, {"1.5", "-0.1", "2", "1e5"}},
    {"{\"type\":\"number\",\"minimum\":-2}", {"-2", "-1.75", "0.5", "31"}, {"-2.5", "-3"}},
    {"{\"type\":\"integer\",\"multipleOf\":5,\"minimum\":-5,\"maximum\":100}",
     {"-5", "0", "15", "100"},
     {"-10", "3", "105", "5.5", "00"}},
    {"{\"type\":\"integer\",\"multipleOf\":12}", {"0", "-24", "1200", "144"}, {"1", "-13", "012", "-", "1210"}},
    {"{\"type\":\"number\",\"multipleOf\":0.25,\"minimum\":0}", {"0", "3.5", "12.75", "7"}, {"-1", "0.3", "1.255"}},
    {"{\"type\":\"number\",\"multipleOf\":0.1,\"minimum\":0,\"maximum\":0.3}", {"0", "0.1", "0.3"}, {"0.4", "0.15"}},
    {"{\"type\":\"number\"}", {"0", "-1.5e+10", "12.25", "3E7"}, {"01", "1.", ".5", "+1", "1e", "-", ""}},
    {"{\"type\":\"string\",\"minLength\":1,\"maxLength\":2}",
     {"\"a\"", "\"\xf0\x9f\x8d\x84\\\"\""},
     {"\"\"", "\"abc\""}},
    {"{\"type\":\"string\",\"minLength\":2}", {"\"ab\"", "\"abcd\""}, {"\"a\"", "\"\\ud800\""}},
    {"{\"type\":\"array\",\"minItems\":2,\"items\":{\"type\":\"boolean\"}}",
     {"[true,false]", "[true, true, true]"},
     {"[]", "[true]", "[1,2]"}},
    {"{\"$defs\":{\"a/b\":{\"const\":{\"k\":[1]}}},\"properties\":{\"x\":{\"$ref\":\"#/$defs/a~1b\"}}}",
     {"{}", "{\"x\":{\"k\":[1]}}"},
     {"{\"x\":{\"k\":[2]}}"}},
    {"{\"enum\":[1,\"one\",null],\"type\":\"string\"}", {"\"one\""}, {"1", "null"}},
    {"{\"type\":\"object\",\"additionalProperties\":{\"type\":\"integer\"}}",
     {"{}", "{\"a\":1,\"b\":2}"},
     {"{\"a\":\"b\"}"}},
    {"{}", {"7", "[{\"a\":[]}]", "\"\"", "true"}, {"tru", "[1,]"}},
    {"{\"type\":\"string\",\"pattern\":\"^\\\\d{4}-(0[1-9]|1[0-2])$\"}",
     {"\"2026-12\"", "\"1999-01\""},
     {"\"2026-13\"", "\"2026-1\"", "\"2026-12-\"", "2026-12", "\"a2026-12\""}},
    {"{\"pattern\":\"^[A-Z][^a-m\\\\W]{0,2}(, ?x)*.$\"}",
     {"\"Zz!\"", "\"ANNA\"", "\"A, x,x\xc3\xa9\"", "\"A\\\\\"", "\"A\\\"\""},
     {"\"Zmmm\"", "\"zz\"", "\"A\"", "\"A\\n\"", "\"A\"\"", "\"A, xy, x\""}},
    {"{\"pattern\":\"\xc3\xa4+|^[\xd0\xb0-\xd1\x8f]{2}\"}",
     {"\"1\xc3\xa4\"", "\"\xc3\xa4 b\"", "\"\xd0\xb4\xd0\xb0!\""},
     {"\"a\"", "\"!\xd0\xb4\xd0\xb0\"", "\"\xd0\xb4\"", "\"\xd0\""}},
    {"{\"$defs\":{\"C\":{\"type\":\"object\",\"properties\":{\"kind\":{\"const\":\"cat\"},\"meows\":{\"type\":"
     "\"integer\"}},\"required\":[\"kind\",\"meows\"],\"additionalProperties\":false},\"D\":{\"type\":\"object\","
     "\"properties\":{\"kind\":{\"const\":\"dog\"},\"barks\":{\"type\":\"integer\"}},\"required\":[\"kind\",\"barks\"],"
     "\"additionalProperties\":false}},\"oneOf\":[{\"$ref\":\"#/$defs/C\"},{\"$ref\":\"#/$defs/D\"}]}",
     {"{\"kind\":\"cat\",\"meows\":3}", "{\"kind\":\"dog\",\"barks\":1}"},
     {"{\"kind\":\"cat\",\"barks\":1}", "{\"meows\":3}"}},
    {"{\"$defs\":{\"C\":{\"type\":\"object\",\"properties\":{\"kind\":{\"const\":\"cat\",\"default\":\"cat\",\"type\":"
     "\"string\"}}},\"D\":{\"type\":\"object\",\"properties\":{\"kind\":{\"const\":\"dog\",\"default\":\"dog\","
     "\"type\":\"string\"}}}},\"discriminator\":{\"mapping\":{\"cat\":\"#/$defs/C\",\"dog\":\"#/$defs/"
     "D\"},\"propertyName\":\"kind\"},\"oneOf\":[{\"$ref\":\"#/$defs/C\"},{\"$ref\":\"#/$defs/D\"}]}",
     {"{\"kind\":\"cat\"}", "{\"kind\":\"dog\"}"},
     {"{}"}},
    {"{\"oneOf\":[{\"type\":\"string\"},{\"type\":\"integer\"},{\"type\":\"null\"}]}",
     {"\"a\"", "1", "null"},
     {"true", "1.5"}},
    {"{\"type\":\"object\",\"properties\":{\"a\":{\"type\":\"integer\"},\"b\":{\"type\":\"integer\"}},\"anyOf\":[{"
     "\"required\":[\"a\"]},{\"required\":[\"b\"]}]}",
     {"{\"a\":1}", "{\"b\":1}", "{\"a\":1,\"b\":2}"},
     {"{}", "{\"a\":\"x\"}", "{\"c\":1}"}},
    {"{\"type\":\"string\",\"anyOf\":[{\"enum\":[\"a\",1]},{\"maxLength\":1}]}", {"\"a\"", "\"b\""}, {"1", "\"bc\""}},
    {"{\"anyOf\":[{\"type\":\"integer\"},{\"type\":\"string\"}],\"oneOf\":[{\"enum\":[1,\"a\"]},{\"enum\":[2,\"b\"]}]}",
     {"1", "\"b\""},
     {"3", "\"c\""}},
    {"{\"$defs\":{\"P\":{\"type\":\"object\",\"properties\":{\"a\":{\"type\":\"integer\",\"minimum\":1}},\"required\":["
     "\"a\"]}},\"$ref\":\"#/$defs/"
     "P\",\"description\":\"x\",\"properties\":{\"a\":{\"maximum\":3},\"b\":{\"type\":\"null\"}},\"required\":[\"b\"]}",
     {"{\"a\":1,\"b\":null}", "{\"a\":3,\"b\":null}"},
     {"{\"a\":4,\"b\":null}", "{\"a\":0,\"b\":null}", "{\"a\":2}"}},
    {"{\"allOf\":[{\"type\":\"integer\",\"minimum\":2},{\"maximum\":5},{\"type\":[\"number\",\"null\"],\"multipleOf\":"
     "2}]}",
     {"2", "4"},
     {"0", "3", "6", "null", "2.5"}},
    {"{\"allOf\":[{\"enum\":[\"a\",\"b\",\"c\"]},{\"enum\":[\"b\",\"c\",\"d\"]},{\"not\":{\"const\":\"c\"}}]}",
     {"\"b\""},
     {"\"a\"", "\"c\"", "\"d\""}},
    {"{\"type\":[\"string\",\"null\",\"boolean\"],\"not\":{\"type\":\"null\"}}", {"\"a\"", "true"}, {"null", "1"}},
    {"{\"anyOf\":[{\"not\":{}},{\"type\":\"string\"}]}", {"\"\""}, {"1", "null"}},
    {"{\"type\":\"array\",\"items\":[{\"type\":\"string\"},{\"type\":\"integer\"}],\"minItems\":2,\"maxItems\":2}",
     {"[\"a\",1]"},
     {"[\"a\"]", "[1,1]", "[\"a\",1,1]", "[]"}},
    {"{\"type\":\"array\",\"prefixItems\":[{\"type\":\"string\"},{\"type\":\"integer\"}],\"items\":{\"type\":\"null\"}"
     "}",
     {"[\"a\",1]", "[\"a\",1,null,null]"},
     {"[\"a\"]", "[\"a\",1,1]"}},
    {"{\"type\":\"object\",\"propertyNames\":{\"type\":\"string\",\"enum\":[\"a\",\"b\"]},\"additionalProperties\":{"
     "\"type\":\"integer\"}}",
     {"{\"a\":1}", "{}", "{\"b\":1,\"a\":2}"},
     {"{\"c\":1}", "{\"a\":\"\"}"}},
    {"{\"type\":\"object\",\"propertyNames\":{\"type\":\"string\",\"enum\":[\"a\",\"b\"]},\"additionalProperties\":{"
     "\"type\":\"integer\"},\"required\":[\"a\",\"b\"]}",
     {"{\"a\":1,\"b\":2}"},
     {"{\"a\":1}"}},
    {"{\"type\":\"string\",\"format\":\"email\",\"pattern\":\"^(?!\\\\.)(?!.*\\\\.\\\\.)([A-Za-z0-9_'+\\\\-\\\\.]*)[A-"
     "Za-z0-9_+-]@([A-Za-z0-9][A-Za-z0-9\\\\-]*\\\\.)+[A-Za-z]{2,}$\"}",
     {"\"a.b+c@d-e.org\""},
     {"\"a..b@c.org\"", "\".a@b.org\"", "\"a@b\"", "\"a\""}},
    {"{\"type\":\"object\",\"properties\":{\"a\":{\"type\":\"integer\"}},\"required\":[\"b\",\"a\"]}",
     {"{\"a\":1,\"b\":[]}"},
     {"{\"a\":1}", "{\"b\":1}"}},
    {"{\"type\":\"object\",\"patternProperties\":{\"^x-[a-z]+$\":{\"type\":\"integer\"}},\"additionalProperties\":"
     "false}",
     {"{}", "{\"x-a\":1,\"x-b\":2}"},
     {"{\"a\":1}", "{\"x-a\":\"\"}"}},
    {"{\"properties\":{\"a\":{\"type\":\"integer\"},\"b\":{\"type\":\"integer\"}},\"minProperties\":1}",
     {"{\"a\":1}", "{\"b\":1}", "{\"a\":1,\"b\":2}"},
     {"{}"}},
    {"{\"type\":\"object\",\"minProperties\":1,\"maxProperties\":2}",
     {"{\"a\":1}", "{\"a\":1,\"b\":2}"},
     {"{}", "{\"a\":1,\"b\":2,\"c\":3}"}},
    {"{\"$ref\":\"#/$defs/List%3Cint%3E\",\"$defs\":{\"List<int>\":{\"items\":{\"$ref\":\"#/anyOf/"
     "1\"}}},\"anyOf\":[{\"type\":\"array\"},{\"type\":\"array\",\"items\":{\"type\":\"integer\"}}]}",
     {"[[1]]"},
     {"[[\"a\"]]", "[1]"}},
    {"{\"type\":\"integer\",\"nullable\":true}", {"1", "null"}, {"\"a\""}},
    {"{\"type\":\"number\",\"exclusiveMinimum\":0,\"maximum\":1}",
     {"0.5", "1", "0.001", "0.10"},
     {"0", "0.0", "1.1", "-0.5", "1.0001"}},
    {"{\"type\":\"number\",\"minimum\":0.25,\"exclusiveMaximum\":12.5}",
     {"0.25", "0.3", "1", "12.49", "12"},
     {"0.2", "0", "12.5", "12.51", "13"}},
    {"{\"type\":\"number\",\"minimum\":-1.5,\"maximum\":0.75}",
     {"-1.5", "-1", "0", "0.75", "0.749"},
     {"-1.51", "-2", "0.76", "1"}},
    {"{\"type\":\"number\",\"exclusiveMinimum\":1.25,\"exclusiveMaximum\":1.275}",
     {"1.26", "1.251", "1.2749"},
     {"1.25", "1.275", "1.2", "1", "1.28"}},
    {"{\"type\":\"number\",\"minimum\":3,\"exclusiveMinimum\":true}", {"3.1", "4"}, {"3", "2"}},
    {"{\"type\":\"integer\",\"format\":\"uint8\"}", {"0", "255"}, {"-1", "256"}},
    {"{\"type\":\"string\",\"format\":\"date\"}",
     {"\"2024-02-29\"", "\"2000-02-29\"", "\"1999-12-31\"", "\"0476-09-04\""},
     {"\"2023-02-29\"", "\"1900-02-29\"", "\"2024-04-31\"", "\"2024-13-01\"", "\"0000-01-01\"", "\"2024-1-1\""}},
    {"{\"type\":\"string\",\"format\":\"date-time\"}",
     {"\"2024-02-29T23:59:59Z\"", "\"2024-01-01T00:00:00.123+02:00\""},
     {"\"2024-01-01\"", "\"2024-01-01T24:00:00Z\"", "\"2024-01-01T00:00:00\""}},
    {"{\"type\":\"string\",\"format\":\"time\"}", {"\"00:00:00Z\""}, {"\"0:00\"", "\"25:00:00Z\""}},
    {"{\"type\":\"string\",\"format\":\"duration\"}",
     {"\"P1D\"", "\"PT5M\"", "\"P1Y2M3DT4H5M6S\"", "\"P3W\""},
     {"\"P\"", "\"PT\"", "\"1D\"", "\"P1DT\""}},
    {"{\"type\":\"string\",\"format\":\"uuid\"}",
     {"\"123e4567-e89b-42d3-a456-426614174000\""},
     {"\"123e4567\"", "\"123e4567-e89b-02d3-a456-426614174000\""}},
    {"{\"type\":\"string\",\"format\":\"ipv4\"}", {"\"10.0.0.255\""}, {"\"10.0.0.256\"", "\"1.2.3\""}},
    {"{\"type\":\"string\",\"format\":\"ipv6\"}",
     {"\"::1\"", "\"fe80::1\"", "\"1:2:3:4:5:6:7:8\"", "\"::\"", "\"1::\""},
     {"\"1:2:3\"", "\":::\"", "\"1:2:3:4:5:6:7:8:9\"", "\"1::2::3\""}},
    {"{\"type\":\"string\",\"format\":\"uri\",\"minLength\":1}",
     {"\"https://a.org/b?c=%20#d\"", "\"mailto:a@b.org\""},
     {"\"a b\"", "\"/a\"", "\"a\"", "\"\"", "\"http://a.org/%2\""}},
    {"{\"type\":\"string\",\"format\":\"hostname\"}", {"\"a-b.example.org\""}, {"\"a..b\"", "\"-a\""}},
};

static void texts_are_let_through_or_not(void **state)
{
    for (size_t i = 0; i < sizeof fits / sizeof *fits; i++) {
        struct request_error why;
        struct grammar *g = compile(fits[i].schema, true, &why);
        if (!g) fail_msg("%s: %s", fits[i].schema, why.message);
        for (int k = 0; k < 5 && fits[i].yes[k]; k++)
            if (!lets_through(g, fits[i].yes[k])) fail_msg("%s refuses %s", fits[i].schema, fits[i].yes[k]);
        for (int k = 0; k < 8 && fits[i].no[k]; k++)
            if (lets_through(g, fits[i].no[k])) fail_msg("%s takes %s", fits[i].schema, fits[i].no[k]);
        grammar_free(g);
    }
}

// OpenAI's, llama.cpp's and vLLM's words for them.
static void forms_have_many_names(void **state)
{
    static const struct {
        const char *field, *yes[3], *no[4];
    } cases[] = {
        {"\"guided_choice\":[\"positive\",\"posit\",\"negative\",\"n\",\"Ã¤\"]",
         {"positive", "posit", "Ã¤"},
         {"posi", "positives", "\"n\"", ""}},
        {"\"structured_outputs\":{\"choice\":[\"a\"],\"regex\":null}", {"a"}, {"aa"}},
        {"\"guided_regex\":\"\\\\w+@\\\\w+\\\\.com\\n?\"",
         {"me@home.com", "a@b.com\n"},
         {"a@b.com ", " a@b.com", "@b.com"}},
        {"\"structured_outputs\":{\"regex\":\"^a$|[^b]\\\"|\"}", {"a", "\\\"", ""}, {"b\"", "ab", "a\"\""}},
        {"\"guided_json\":{\"type\":\"boolean\"}", {"true"}, {"1"}},
        {"\"guided_json\":\"{\\\"type\\\":\\\"boolean\\\"}\",\"guided_decoding_backend\":\"xgrammar\"",
         {"false"},
         {"1"}},
        {"\"structured_outputs\":{\"json\":{\"enum\":[1]},\"disable_any_whitespace\":false}", {"1"}, {"2"}},
        {"\"structured_outputs\":{\"json_object\":true}", {"{\"a\":1}"}, {"1"}},
        {"\"json_schema\":{\"type\":\"null\"},\"response_format\":{\"type\":\"text\"}", {"null"}, {"1"}},
        {"\"response_format\":{\"type\":\"json_schema\",\"schema\":{\"type\":\"null\"}}", {"null"}, {"1"}},
    };
    for (size_t i = 0; i < 2 * sizeof cases / sizeof *cases; i++) {
        char text[512];
        struct request r;
        struct request_error why;
        const char *field = cases[i / 2].field, *const *yes = cases[i / 2].yes, *const *no = cases[i / 2].no;
        const int size =
            snprintf(text, sizeof text, "{%s,%s}",
                     i % 2 ? "\"messages\":[{\"role\":\"user\",\"content\":\"\"}]" : "\"prompt\":\"\"", field);
        if (!request_read(&r, i % 2 ? &openai_chat : &openai_completion, (struct slice){(uint8_t *)text, (size_t)size},
                          &why))
            fail_msg("%s: %s", text, why.message);
        for (int k = 0; k < 3 && yes[k]; k++)
            if (!lets_through(r.grammar, yes[k])) fail_msg("%s refuses %s", field, yes[k]);
        for (int k = 0; k < 4 && no[k]; k++)
            if (lets_through(r.grammar, no[k])) fail_msg("%s takes %s", field, no[k]);
        request_free(&r);
    }
}

static void what_cant_be_kept_to_is_named(void **state)
{
    static const struct {
        const char *schema, *field;
        bool passed_over;  // where it isn't strict
    } cases[] = {
        {"7", "f", false},
        {"false", "f", false},
        {"{\"type\":\"text\"}", "f.type", false},
        {"{\"type\":\"string\",\"pattern\":\"(?=a)\"}", "f.pattern", true},
        {"{\"pattern\":\"(a*)+\"}", "f.pattern", true},
        {"{\"pattern\":\"(a\"}", "f.pattern", true},
        {"{\"pattern\":\"[b-a]\"}", "f.pattern", true},
        {"{\"pattern\":\"(a)\\\\1\"}", "f.pattern", true},
        {"{\"pattern\":\"a$b\"}", "f.pattern", true},
        {"{\"pattern\":\"a\",\"maxLength\":3}", "f", true},
        {"{\"pattern\":7}", "f.pattern", false},
        {"{\"type\":\"string\",\"maxLength\":18446744073709551615}", "f.maxLength", true},
        {"{\"enum\":[1,18446744073709551615]}", "f", true},
        {"{\"pattern\":\"^[^\\\\s\\\\S]$\"}", "f", false},
        {"{\"pattern\":\"((a{999}){999}){999}\"}", "f", false},
        {"{\"properties\":{\"a\":{\"enum\":[]}},\"required\":[\"a\"]}", "f.properties.a", false},
        {"{\"properties\":{\"a\":{\"type\":\"number\",\"minimum\":1e-20}}}", "f.properties.a", true},
        {"{\"properties\":{},\"required\":7}", "f.required", false},
        {"{\"allOf\":[{\"$ref\":\"#\"},{\"type\":\"string\"}]}", "f", false},
        {"{\"type\":\"string\",\"minLength\":3,\"maxLength\":2}", "f", false},
        {"{\"$ref\":\"#/$defs/none\"}", "f.$ref", false},
        {"{\"$ref\":\"#\"}", "f", false},
        {"{\"properties\":{\"a\":{\"$ref\":\"#\"}},\"required\":[\"a\"]}", "f.properties.a", false},
        {"{\"type\":\"array\",\"minItems\":4000,\"items\":{\"type\":\"array\",\"minItems\":4001,\"items\":{\"type\":"
         "\"array\",\"minItems\":4002}}}",
         "f", false},
    };
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct request_error why;
        struct grammar *g = compile(cases[i].schema, true, &why);
        if (g) fail_msg("%s was taken", cases[i].schema);
        assert_int_equal(why.status, 400);
        if (strcmp(why.field, cases[i].field) != 0) fail_msg("%s: %s (%s)", cases[i].schema, why.field, why.message);
        g = compile(cases[i].schema, false, &why);
        if (!g == cases[i].passed_over) fail_msg("%s, not strictly: %s", cases[i].schema, why.message);
        grammar_free(g);
    }
}

// No word of a schema is dropped in silence, and none of a strict one at all.
static void what_is_ignored_is_told(void **state)
{
    static const struct {
        const char *schema, *places;
    } cases[] = {
        {"{\"$ref\":\"https://example.org/a.json#/b\"}", "f.$ref"},
        {"{\"oneOf\":[{\"type\":\"integer\"},{\"type\":\"number\"}]}", "f.oneOf"},
        {"{\"type\":\"array\",\"uniqueItems\":true}", "f.uniqueItems"},
        {"{\"type\":\"array\",\"contains\":{\"const\":1},\"minContains\":1}", "f.contains, f.minContains"},
        {"{\"type\":\"object\",\"if\":{\"required\":[\"a\"]},\"then\":{\"required\":[\"b\"]}}", "f.if, f.then"},
        {"{\"type\":\"object\",\"dependentRequired\":{\"a\":[\"b\"]}}", "f.dependentRequired"},
        {"{\"type\":\"string\",\"not\":{\"pattern\":\"a\"}}", "f.not"},
        {"{\"type\":\"string\",\"colour\":\"red\"}", "f.colour"},
        {"{\"properties\":{\"a b,c\\n\":{\"uniqueItems\":true}}}", "f.properties.a?b?c?.uniqueItems"},
        {"{\"properties\":{\"a\":true,\"b\":true,\"c\":true},\"maxProperties\":2}", "f.maxProperties"},
        {"{\"properties\":{\"a\":true},\"patternProperties\":{\"a\":{\"type\":\"null\"}}}", "f.patternProperties"},
        {"{\"enum\":[\"a\",\"b\"],\"minLength\":1}", "f"},
        {"{\"allOf\":[{\"pattern\":\"a\"},{\"pattern\":\"b\"}]}", "f.pattern"},
        {"{\"type\":\"string\",\"format\":\"regex\"}", "f.format"},
        {"{\"type\":\"string\",\"format\":\"uri\",\"maxLength\":2083}", "f.maxLength"},
        {"{\"type\":\"string\",\"format\":\"date\",\"pattern\":\"^2\"}", "f.format"},
        {"{\"type\":\"string\",\"format\":\"email\",\"pattern\":\"(?!a)\"}", "f.pattern"},
        {"{\"allOf\":[{\"properties\":{\"a\":true},\"additionalProperties\":false},{\"properties\":{\"b\":true}}]}",
         "f.additionalProperties"},
        {"{\"type\":\"integer\",\"multipleOf\":1.5}", "f.multipleOf"},
        {"{\"type\":\"string\",\"format\":\"date\",\"pattern\":\"^2000-01-0[1-9]$\"}", ""},
        {"{\"type\":\"string\",\"format\":\"email\",\"pattern\":\"^(?!\\\\.)(?!.*\\\\.\\\\.)([A-Za-z0-9_'+\\\\-\\\\.]*)"
         "[A-Za-z0-9_+-]@([A-Za-z0-9][A-Za-z0-9\\\\-]*\\\\.)+[A-Za-z]{2,}$\"}",
         ""},
        {"{\"type\":\"string\",\"title\":\"t\",\"default\":\"a\",\"format\":\"password\"}", ""},
    };
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++)
        for (int strict = 0; strict < 2; strict++) {
            struct request_error why;
            char ignored[REQUEST_IGNORED_SIZE] = "";
            struct grammar *g = compile_and_tell(cases[i].schema, strict, ignored, &why);
            if (!g != (strict && cases[i].places[0])) fail_msg("%s: %s", cases[i].schema, why.message);
            if (g) assert_string_equal(ignored, cases[i].places);
            grammar_free(g);
        }
}

// A text by chance, which begins to close what is open after `most` bytes.
static size_t write_by_chance(const struct grammar *g, struct rng *r, char *out, size_t most, size_t capacity)
{
    struct grammar_state p;
    size_t size = 0;
    assert_int_equal(grammar_state_open(&p, g), CORE_ERR_OK);
    while (!grammar_state_must_end(&p) && !(size > most && grammar_state_may_end(&p))) {
        static const char closing[] = "\"}]:0";
        uint8_t byte = (uint8_t)rng_u32(r);
        size_t tried = 0;
        assert_true(size < capacity);
        if (size > most || byte < 60) byte = (uint8_t)closing[0];
        while (grammar_state_advance(&p, (struct slice){&byte, 1})) {
            tried++;
            byte = size > most && tried < sizeof closing - 1 ? (uint8_t)closing[tried] : (uint8_t)rng_u32(r);
        }
        out[size++] = (char)byte;
    }
    grammar_state_close(&p);
    return size;
}

static void whatever_is_written_is_json(void **state)
{
    struct request_error why;
    struct rng r = rng_from(11, 0);
    static char text[1 << 16];
    struct grammar *any = compile(NULL, true, &why), *person = compile(PERSON, true, &why);
    for (int i = 0; i < 400; i++) {
        json_error_t error;
        const size_t size = write_by_chance(i % 2 ? any : person, &r, text, 120, sizeof text);
        json_t *read = json_loadb(text, size, JSON_ALLOW_NUL, &error);
        if (!json_is_object(read)) fail_msg("%.*s: %s", (int)size, text, error.text);
        if (i % 2 == 0) assert_true(json_is_string(json_object_get(read, "name")));
        json_decref(read);
    }
    grammar_free(any);
    grammar_free(person);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(texts_are_let_through_or_not),  cmocka_unit_test(forms_have_many_names),
        cmocka_unit_test(what_cant_be_kept_to_is_named), cmocka_unit_test(what_is_ignored_is_told),
        cmocka_unit_test(whatever_is_written_is_json),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
