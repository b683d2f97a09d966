/*
 * kinds.h
 *	  The kinds of findings: what health() says about each, and what to do.
 *
 * A text can contain fields in braces:
 *
 *	  {a} {b}	   a name, in double quotes			{'a'}		   a name as an SQL literal
 *	  {plain a}	   a name, in quotes only if it contains more than letters, digits, _ and dots
 *	  {1} {2}	   a number							{time 1}	   a number of microseconds
 *	  {since}	   the time when it began	{versions 1}   protocol versions
 *	  {more}	   what only the node itself says, such as the text of an error
 */
#ifndef RP_HEALTH_KINDS_H
#define RP_HEALTH_KINDS_H

#include "postgres.h"

#include "p2p_finding.h"

/*
 * What health() shows for findings with one code. detail and hint can contain fields in braces,
 * which rp_kind_text() fills in.
 */
typedef struct RpKind
{
	const char *check;    /* check_name in health() */
	P2pSeverity severity; /* the default; a check may override it */
	const char *detail;
	const char *hint;
	/* the finding concerns the whole group, so it is shown once, not for each node that finds it */
	bool common;
} RpKind;

/*
 * Return the texts and the default severity for a finding's code. Returns NULL if the code is
 * unknown, because it comes from a later release or a hostile member.
 */
const RpKind *rp_kind(uint16 code);

/*
 * Return the detail or hint `text`, palloc'd, with its fields in braces replaced by the values of
 * the finding. `more` replaces the field {more}; pass NULL for a finding of another node.
 */
char *rp_kind_text(const char *text, const P2pFinding *finding, const char *more);

/* Return the name that health() shows for a severity: "WARNING", "CRITICAL" or "UNKNOWN". */
const char *rp_severity_name(uint8 severity);

/*
 * Return the name in double quotes, palloc'd. Control characters are replaced, because the name may
 * come from another node.
 */
char *rp_name_quoted(const char *name);

#endif /* RP_HEALTH_KINDS_H */
