// Excel and OpenDocument: a cell gives what it shows and nothing else, in a workbook as any program writes it.
#include "tsan_start.h"

#include "unit/llm/tools/office.h"

// clang-format off
#define TEXT(text)          "<c t='inlineStr'><is><t>" text "</t></is></c>"
#define STYLED(style, text) "<c t='str' s='" style "'><v>" text "</v></c>"
#define ROW(cells)          "<row>" cells "</row>"
#define O_CELL(more, inner) "<table:table-cell " more ">" inner "</table:table-cell>"
#define O_P(text)           "<text:p>" text "</text:p>"

static const char styles[] =
    "<styleSheet><numFmts><numFmt numFmtId='164' formatCode=';;;'/><numFmt numFmtId='165' formatCode='\"Mr \"@'/>"
    "</numFmts>"
    "<fonts><font/><font><strike/></font></fonts>"
    "<cellXfs><xf/><xf numFmtId='164'/><xf numFmtId='165'/><xf fontId='1'/><xf numFmtId='15'/><xf numFmtId='2'/>"
    "</cellXfs>"
    "<dxfs><dxf><numFmt numFmtId='2' formatCode='0%'/></dxf></dxfs></styleSheet>";
static const char strings[] =
    "<sst><si><r><t>20</t></r><r><rPr/><t>25</t></r></si>"
    "<si><r><t>10</t></r><r><rPr><vertAlign val='superscript'/></rPr><t>6</t></r></si></sst>";

// The parts have the names that careless programs give them.
static enum core_err read_sheet(const char *calculation, const char *sheet, const char *texts)
{
    char workbook[256], *rows;
    snprintf(workbook, sizeof workbook, "<workbook><sheets><sheet name='One' id='a'/></sheets>%s</workbook>",
               calculation);
    assert_true(asprintf(&rows, "<worksheet>%s</worksheet>", sheet) > 0);
    const char *const parts[][2] = {
        {"_rels\\.rels", LINKS(LINK("r", "officeDocument", "/book.xml"))},
        {"Book.xml", workbook},
        {"_RELS/book.xml.rels", LINKS(LINK("a", "worksheet", "sheets\\sheet%201.xml") LINK("b", "sharedStrings",
                   "sharedStrings.xml")
                                      LINK("c", "styles", "styles.xml"))},
        {"sheets/sheet 1.xml", rows},
        {"sheets/_rels/sheet 1.xml.rels", LINKS(LINK("a", "comments", "../comments.xml"))},
        {"/styles.xml", styles},
        {texts, strings},
        {strstr(sheet, "legacyDrawing") ? "comments.xml" : NULL, "<comments><comment/><comment/></comments>"},
        {NULL, NULL}};
    const enum core_err err = read_parts(parts, NULL);
    free(rows);
    return err;
}

static void sheet_gives(const char *calculation, const char *sheet, const char *expected)
{
    assert_int_equal(read_sheet(calculation, sheet, "SharedStrings.xml"), CORE_ERR_OK);
    assert_string_equal(read_as, expected);
}

static void open_gives(const char *cells, const char *expected)
{
    char *content;
    assert_true(asprintf(&content, "<o><style:style style:family='text' style:name='up'><style:text-properties "
               "style:text-position='super 58%%'/>"
                "</style:style><style:style style:family='table-cell' style:name='old'><style:text-properties "
                "style:text-line-through-style='solid'/></style:style><table:table>"
                "<table:table-row>%s</table:table-row></table:table></o>", cells) > 0);
    const char *const parts[][2] = {{"mimetype", "application/vnd.oasis.opendocument.spreadsheet"}, {"content.xml",
               content}, {NULL, NULL}};
    gives(parts, expected);
    free(content);
}

static void parts_are_found_by_any_spelling(void **state)
{
    static const char sheet[] = ROW(TEXT("a") "<c t='s'><v>0</v></c>");
    sheet_gives("", sheet, "a\t2025\n\n");
    assert_int_equal(read_sheet("", sheet, "other.xml"), CORE_ERR_MALFORMED);
    assert_non_null(strstr(why, "its texts are missing"));
}

static void formulas_without_a_value_are_told(void **state)
{
    static const char sheet[] = ROW(TEXT("a") "<c><f>B9</f><v>0</v></c><c><f>1</f><v/></c><c t='str'><f>B9</f></c>"
                                    "<c t='e'><f>1/0</f><v>#DIV/0!</v></c><c><f>1</f><v>1</v></c>");
    sheet_gives("", sheet, "a\t0\t\t\t\t1\n\n");
    leaves_out("2 formulas without a value (open and save the file in its program), 1 cell with a formula's error");
    sheet_gives("<calcPr fullCalcOnLoad='1'/>", sheet, "a\t\t\t\t\t1\n\n");
    leaves_out("3 formulas without a value (open and save the file in its program), 1 cell with a formula's error");
    static const char unanswered[] = ROW(TEXT("Question") TEXT("Answer")) ROW(TEXT("Fee?") "<c><f>1</f></c>");
    assert_int_equal(read_sheet("", unanswered, "sharedStrings.xml"), CORE_ERR_MALFORMED);
    assert_string_equal(why, "nothing in it can be read; row 2 of 'One': it has no answer");
    open_gives(O_CELL("", O_P("a")) O_CELL("table:formula='1'", "") O_CELL("table:formula='B9'", "<text:p/>")
               O_CELL("table:formula='1' office:value-type='string' calcext:value-type='error'", O_P("Err:502"))
               O_CELL("table:formula='1'", O_P("#N/A")), "a\n\n");
    leaves_out("1 formula without a value (open and save the file in its program), 2 cells with a formula's error");
}

static void cells_give_their_own_content(void **state)
{
    sheet_gives("", ROW(TEXT("a") TEXT("covered") "<c s='1'><v>5</v></c>" STYLED("1", "secret") STYLED("2", "Lee")
               STYLED("3", "old"))
                ROW("<c t='s' s='3'><v>0</v></c><c t='s'><v>1</v></c><c t='inlineStr'><v>b</v><is><t>b</t></is></c>"
                    "<c t='d' s='4'><v>2024-05-01T00:00:00Z</v></c><c s='5'><v>3</v></c><c r='P2'><v>4</v></c>")
                "<row ht='0'>" TEXT("flat") "</row><mergeCell ref='A1:B1'/><legacyDrawing/>",
                "a\t\t\t\tMr Lee\n25\t10⁶\tb\t1-May-24\t3.00\t\t\t\t\t\t\t\t\t\t\t4\n\n");
    leaves_out("1 hidden row, 3 hidden texts, 2 deleted or struck-out texts, 2 comments");
    open_gives(O_CELL("", O_P("10<text:span text:style-name='up'>6</text:span>") "<draw:custom-shape>" O_P("shape")
               "</draw:custom-shape>")
               O_CELL("office:value='5'", "<text:p/>") O_CELL("table:style-name='old'", O_P("old"))
               O_CELL("", O_P("b") "<table:table><table:table-row>" O_CELL("", O_P("inner"))
               "</table:table-row></table:table>"),
               "10⁶\t\t\tb\n\n");
    leaves_out("1 hidden text, 1 deleted or struck-out text, 1 picture or embedded object");
}

static void names_with_values_are_no_chat(void **state)
{
    static const char *const tables[][2] = {
        {"Name,Value\nFounded,1921\nBoats,17\n", "Name\tValue\nFounded\t1921\nBoats\t17\n\n"},
        {"Name;Value\nheat;20\nheat;21\n", "Name\tValue\nheat\t20\nheat\t21\n\n"},
        {"Name,Text\nAnn,Good\nBen,Fine\nCem,Nice\n", "Name\tText\nAnn\tGood\nBen\tFine\nCem\tNice\n\n"},
        {"from,value\nhuman,Open?\ngpt,Yes.\n", "user: Open?|assistant: Yes.|\n"}};
    const struct source_options options = {0};
    for (size_t i = 0; i < sizeof tables / sizeof *tables; i++) {
        assert_int_equal(read_bytes_as("a.csv", slice_of(tables[i][0]), NULL, &options, &summary, why), CORE_ERR_OK);
        assert_string_equal(read_as, tables[i][1]);
    }
    assert_int_equal(read_bytes_as("a.csv", slice_of(tables[2][0]), "Cem", &options, &summary, why), CORE_ERR_OK);
    assert_string_equal(read_as, "user: Good\nFine|assistant: Nice|\n");
    sheet_gives("", ROW(TEXT("Name") TEXT("Value")) ROW(TEXT("Boats")
               "<c><v>17</v></c>"), "Name\tValue\nBoats\t17\n\n");
}
// clang-format on

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(parts_are_found_by_any_spelling),
        cmocka_unit_test(formulas_without_a_value_are_told),
        cmocka_unit_test(cells_give_their_own_content),
        cmocka_unit_test(names_with_values_are_no_chat),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
