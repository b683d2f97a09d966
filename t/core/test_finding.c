/*
 * test_finding.c
 *	  What a member reports about itself is read back as it was written, and fits the sizes in its
 *	  header file. Reports that are cut, changed or too large do no harm.
 */
#include "hostile.h"

#include "p2p_finding.h"

static uint8_t memory[P2P_REPORT_MAX_SIZE];

/* Write a report in which every field is as large as it can be. */
static P2pWriter
write_report(P2pReport *report)
{
	P2pWriter w;

	memset(report, 0, sizeof(*report));
	report->age_s = UINT32_MAX;
	report->n = P2P_MAX_FINDINGS;
	for (uint32_t i = 0; i < report->n; i++)
	{
		P2pFinding *finding = &report->findings[i];

		finding->code = (uint16_t) (UINT16_MAX - i);
		finding->severity = UINT8_MAX;
		finding->since = INT64_MAX;
		finding->numbers[0] = INT64_MIN;
		finding->numbers[1] = (int64_t) i;
		memset(finding->names[0], 'a', P2P_FINDING_NAME_SIZE - 1);
		memset(finding->names[1], '"', P2P_FINDING_NAME_SIZE - 1);
	}
	p2p_writer_init(&w, memory, sizeof(memory));
	p2p_put_report(&w, report);
	assert_false(w.overflow);
	return w;
}

static void
test_finding_report_fills_its_size_and_round_trips(void **unused)
{
	static P2pReport report;
	static P2pReport found;
	P2pWriter w = write_report(&report);
	P2pReader r;

	(void) unused;
	assert_int_equal(w.length, P2P_REPORT_MAX_SIZE);
	p2p_reader_init(&r, w.data, w.length);
	p2p_get_report(&r, &found);
	assert_false(r.bad);
	assert_int_equal(p2p_reader_left(&r), 0);
	assert_int_equal(found.age_s, UINT32_MAX);
	assert_true(p2p_report_equal(&found, &report));
}

static void
test_finding_too_many_are_neither_written_nor_read(void **unused)
{
	static P2pReport report;
	P2pWriter w = write_report(&report);
	P2pReader r;

	(void) unused;
	w.data[4]++; /* the number of findings */
	p2p_reader_init(&r, w.data, w.length);
	p2p_get_report(&r, &report);
	assert_true(r.bad);
	assert_int_equal(report.n, 0);

	report.n = P2P_MAX_FINDINGS + 1;
	p2p_writer_init(&w, memory, sizeof(memory));
	p2p_put_report(&w, &report);
	assert_true(w.overflow);
}

static void
test_finding_every_difference_counts(void **unused)
{
	static P2pReport a;
	static P2pReport b;
	P2pFinding *changed = &b.findings[P2P_MAX_FINDINGS - 1];

	(void) unused;
	(void) write_report(&a);
	b = a;
	assert_true(p2p_report_equal(&a, &b));
	changed->numbers[1]++;
	assert_false(p2p_report_equal(&a, &b));
	assert_true(p2p_finding_same(&a.findings[P2P_MAX_FINDINGS - 1], changed));
	b = a;
	changed->since--;
	assert_false(p2p_report_equal(&a, &b));
	b = a;
	changed->severity--;
	assert_false(p2p_report_equal(&a, &b));
	b = a;
	changed->names[1][0] = 'x';
	assert_false(p2p_report_equal(&a, &b));
	assert_false(p2p_finding_same(&a.findings[P2P_MAX_FINDINGS - 1], changed));
	b = a;
	b.n--;
	assert_false(p2p_report_equal(&a, &b));
}

static void
read_anything(const uint8_t *bytes, size_t length, void *context)
{
	static P2pReport report;
	P2pReader r;

	p2p_reader_init(&r, bytes, length);
	p2p_get_report(&r, &report);
	assert_true(report.n <= P2P_MAX_FINDINGS);
	if (context != NULL)
		assert_true(r.bad); /* cut */
}

static void
test_finding_cut_and_changed_reports_do_no_harm(void **unused)
{
	static P2pReport report;
	P2pWriter w = write_report(&report);

	(void) unused;
	hostile_truncate(w.data, w.length, read_anything, &report);
	hostile_flip(w.data, w.length, 2000, read_anything, NULL);
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_finding_report_fills_its_size_and_round_trips),
		cmocka_unit_test(test_finding_too_many_are_neither_written_nor_read),
		cmocka_unit_test(test_finding_every_difference_counts),
		cmocka_unit_test(test_finding_cut_and_changed_reports_do_no_harm),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
