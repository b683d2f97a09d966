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

typedef struct RpFindings
{
	RpRow row;
	const char *check; /* the running check */
	int found;         /* its findings so far */
	/* Called for each finding in place of adding a row; NULL: add a row. */
	void (*keep)(struct RpFindings *findings, const char *status, const char *detail,
				 const char *hint);
} RpFindings;

/* Add a finding of the running check. hint may be NULL. */
void rp_finding(RpFindings *findings, const char *status, const char *hint, const char *detail, ...)
	pg_attribute_printf(4, 5);
/* Add a row that does not count as a finding. */
void rp_findings_put(RpFindings *findings, const char *status, const char *detail,
					 const char *hint);

#endif /* RP_HEALTH_FINDINGS_H */
