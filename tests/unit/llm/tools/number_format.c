// Numbers as spreadsheets show them. Expected texts are LibreOffice's, but for dates of early 1900, which are Excel's.
#include <stdio.h>
#include <string.h>
#include <time.h>

#include "unit_test.h"

#include "llm/tools/data/number_format.h"

static uint64_t draw(uint64_t *state)
{
    *state = *state * 6364136223846793005u + 1442695040888963407u;
    return *state >> 20;
}

static void shows(const char *code, double value, const struct region *region, const char *expected)
{
    char text[NUMBER_TEXT];
    number_format(code, value, false, region, text);
    assert_string_equal(text, expected);
}

static void numbers_have_their_format(void **state)
{
    static const struct {
        const char *code;
        double value;
        const char *expected;
    } cases[] = {
        {"General", 12.5, "12.5"},
        {"General", 123456789012, "123456789012"},
        {"General", -0.1, "-0.1"},
        {"0.00", 2.675, "2.68"},  // in binary it is less
        {"0.00", 1.005, "1.01"},
        {"0.00", 999999.995, "1000000.00"},
        {"0.00", -0.004, "0.00"},
        {"#,##0.00", 1234567.891, "1,234,567.89"},
        {"0%", 0.5, "50%"},
        {"0.0%", 0.1255, "12.6%"},
        {"0.00E+00", 1234.5, "1.23E+03"},
        {"##0.0E+0", 36526, "36.5E+3"},
        {"# ?/?", 12.5, "12 1/2"},
        {"# ?\?/?\?", 1.33333333333, "1 1/3"},
        {"# ?/8", 0.5, "4/8"},
        {"000000", 42, "000042"},
        {"(000) 000-0000", 5551234567, "(555) 123-4567"},
        {"00\\-00", 1234, "12-34"},
        {"#,##0.00 \"€\"", 12.5, "12.50 €"},
        {"\"CHF\" #,##0.00;[Red]-\"CHF\" #,##0.00", -3, "-CHF 3.00"},
        {"0.00;(0.00);\"none\"", 0, "none"},
        {"0.00;(0.00);\"none\"", -2, "(2.00)"},
        {"0.0,,\"M\"", 12345678, "12.3M"},
        {"[>=1000]#,##0,\"k\";0", 12345, "12k"},
        {"[>=1000]#,##0,\"k\";0", 12, "12"},
        {"_-* #,##0.00 \"€\"_-;-* #,##0.00 \"€\"_-;_-* \"-\"?\?\\ \"€\"_-;_-@_-", 1234.5, "1,234.50 €"},
        {";;;", 5, ""},
        {"yyyy-mm-dd", 45413, "2024-05-01"},
        {"d. mmmm yyyy", 45413, "1. May 2024"},
        {"[$-407]dddd, d. mmmm yyyy", 45413, "Mittwoch, 1. Mai 2024"},
        {"dd/mm/yy hh:mm", 45413.75, "01/05/24 18:00"},
        {"h:mm AM/PM", 0.5, "12:00 PM"},
        {"[h]:mm:ss", 1.25, "30:00:00"},
        {"mm:ss.0", 0.0005, "00:43.2"},
        {"yyyy-mm-dd", 60, "1900-02-29"},  // a day that Lotus 1-2-3 invented
        {"yyyy-mm-dd", 61, "1900-03-01"},
        {"yyyy-mm-dd", 59, "1900-02-28"},
        {"yyyy-mm-dd", -2.5, "1899-12-27"},
        {"yyyy-mm-dd", 3e6, "3000000"},
    };
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++)
        shows(cases[i].code, cases[i].value, NULL, cases[i].expected);
}

static void rarer_codes_are_followed(void **state)
{
    static const struct {
        const char *code;
        double value;
        const char *expected;
    } cases[] = {
        {"General", 1234567890.12, "1234567890.12"},
        {"General", 1e-10, "1E-10"},
        {"@", 12.5, "12.5"},
        {"@\" kg\"", -3, "-3"},
        {".00", 12.5, "12.50"},
        {"0.00e+00", 1234.567, "1.23e+03"},
        {".0E+00", 12.5, ".1E+02"},
        {"# ?/?\" in\"", 12.5, "12 1/2 in"},
        {"# ?/10", 1234.567, "1234 6/10"},
        {"# ?\?/100", 12.5, "12 50/100"},
        {"# ?\?\?/?\?\?", 1234.567, "1234 512/903"},
        {"#,##0 ?/?", 1234.567, "1,234 4/7"},
        {"?/?", -3, "-3/1"},
        {"# ?/?;(# ?/?)", -1234.567, "(1234 4/7)"},
        {"[<0]\"minus \"0;0", -3, "minus 3"},
        {"[>0]0.0;0.00", -3, "3.00"},
        {"[<1]0.00;[<100]0.0;0", -3, "-3.00"},
        {"[>=1000]0,\"k\"", 12.5, "12.5"},
        {"\"A1 \"0", -0.004, "A1 0"},
        {"[$CHF-807] 0.00", 12.5, "CHF 12.50"},
        {"BOOLEAN", 1, "TRUE"},
        {"[h]:mm", -0.25, "-6:00"},
        {"h:mm a/p", 45413.75, "6:00 p"},
        {"mm:ss.0", 61.00001, "00:00.9"},
        {"d.m.yyyy;@", 45352.999999, "1.3.2024"},
        {"Q WW", 45413, "Q2 18"},
        {"[$-419]mmmmm", 45413, "М"},
        {"[$-419]mmmm yyyy", 45413, "Май 2024"},
        {"[$-419]d mmmm yyyy", 45413, "1 мая 2024"},
        {"[$-41F]d mmmm yyyy dddd", 45413, "1 Mayıs 2024 Çarşamba"},
        {"[$-411]ggge\"年\"m\"月\"d\"日\"", 45413, "令和6年5月1日"},
        {"[$-411]ge.m.d aaa", 45413, "R6.5.1 水"},
        {"[$-404]e/m/d", 45413, "113/5/1"},
        {"[$-1070000]d/m/yyyy", 45413, "1/5/2567"},
        {"[$-F800]dddd\\,\\ mmmm\\ dd\\,\\ yyyy", 45413, "Wednesday, May 1, 2024"},
    };
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++)
        shows(cases[i].code, cases[i].value, NULL, cases[i].expected);
}

static void numbers_follow_the_region(void **state)
{
    const struct region *german = region_of_sheets((struct slice){(const uint8_t *)"Arbeitsblätter", 15});
    assert_non_null(german);
    shows("#,##0.00 \"€\"", 1234.5, german, "1.234,50 €");
    shows("General", 0.25, german, "0,25");
    shows(german->date, 45413, german, "01.05.2024");
    shows("d. mmm yyyy", 45352, german, "1. Mrz 2024");
    shows("#,##0.00\\ [$€-40C]", 1234.5, NULL, "1 234,50 €");  // the format's own language
    shows("#,##0.00\\ [$€-407]", 1234.5, region_unknown(), "1,234.50 €");
    // The system's formats are the program's; a format's own language names months and days.
    shows("[$-F400]h:mm:ss\\ AM/PM", 0.75, german, "18:00:00");
    shows("[$-x-sysdate]dddd, mmmm dd, yyyy", 45413, german, "Mittwoch, 1. Mai 2024");
    shows("[$-40C]dddd d mmmm", 45413, german, "mercredi 1 mai");
    shows("[$-de-DE]d. mmmm", 45413, region_unknown(), "1. Mai");
    char text[NUMBER_TEXT];
    number_format("yyyy-mm-dd", 43951, true, NULL, text);
    assert_string_equal(text, "2024-05-01");
}

// Against whole numbers, and the system's calendar.
static void any_number_and_day(void **state)
{
    uint64_t r = 47;
    char expected[64];
    for (int i = 0; i < 3000; i++) {
        const uint64_t n = draw(&r) % 100000000000;
        snprintf(expected, sizeof expected, "%llu.%03llu", (unsigned long long)n / 1000, (unsigned long long)n % 1000);
        shows("0.000", (double)n / 1000, NULL, expected);
        const time_t day = (time_t)(draw(&r) % 80000);
        struct tm date;
        gmtime_r(&(time_t){day * 86400}, &date);
        strftime(expected, sizeof expected, "%Y-%m-%d %A", &date);
        shows("yyyy-mm-dd dddd", (double)(day + 25569), NULL, expected);
    }
}

// Whatever a file says, the text fits and ends.
static void any_code_is_read(void **state)
{
    static const char letters[] = "0#?.,%/\"\\[]$-<>=;E+ymdhsegbaqw*_@ AMPG1€";
    uint64_t r = 48;
    char code[24], text[NUMBER_TEXT];
    for (int i = 0; i < 30000; i++) {
        const size_t size = draw(&r) % (sizeof code - 1);
        for (size_t k = 0; k < size; k++) code[k] = letters[draw(&r) % (sizeof letters - 1)];
        code[size] = 0;
        const double values[] = {0, -1.5, 1e300, 1e-300, 45413.5, 123456.789};
        number_format(code, values[i % 6], i & 1, NULL, text);
        assert_true(strlen(text) < sizeof text);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(numbers_have_their_format), cmocka_unit_test(rarer_codes_are_followed),
        cmocka_unit_test(numbers_follow_the_region), cmocka_unit_test(any_number_and_day),
        cmocka_unit_test(any_code_is_read),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
