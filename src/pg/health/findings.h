/*
 * findings.h
 *	  Findings in free text. They are rows of preflight(): (check_name, status, detail, hint). A
 *	  check of health() can report them, too (found.h).
 */
#ifndef RP_HEALTH_FINDINGS_H
#define RP_HEALTH_FINDINGS_H

#include "support/row_builder.h"

#define OK_STATUS "OK"
#define WARNING_STATUS "WARNING"
#define CRITICAL_STATUS "CRITICAL"

/* Collects findings in free text, usually as the result rows of preflight(). */
typedef struct RpFindings
{
	RpRow row;
	const char *check; /* name of the running check */
	int found;         /* number of findings of that check so far */
	/* If not NULL, rp_finding() calls this function instead of adding a result row. */
	void (*keep)(struct RpFindings *findings, const char *status, const char *detail,
				 const char *hint);
} RpFindings;

/*
 * Add a finding of the running check. status is one of the *_STATUS strings, and detail is a printf
 * format. hint may be NULL.
 */
void rp_finding(RpFindings *findings, const char *status, const char *hint, const char *detail, ...)
	pg_attribute_printf(4, 5);

/* Add a result row for the running check, without counting it in findings->found. */
void rp_findings_put(RpFindings *findings, const char *status, const char *detail,
					 const char *hint);

#endif /* RP_HEALTH_FINDINGS_H */
