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

typedef struct RpKind
{
	const char *check;    /* check_name in health() */
	P2pSeverity severity; /* the default; a check may override it */
	const char *detail;
	const char *hint;
	bool common; /* it is about the group: shown once, not for each node that finds it */
} RpKind;

/*
 * Return the kind with this code. NULL if the code is unknown: it comes from a later release or a
 * hostile member.
 */
const RpKind *rp_kind(uint16 code);
/* Fill in the fields of a text, palloc'd. more: NULL for a finding of another node. */
char *rp_kind_text(const char *text, const P2pFinding *finding, const char *more);
/* Return a severity as health() shows it. */
const char *rp_severity_name(uint8 severity);
/*
 * Return a name in double quotes, palloc'd. Another node may have chosen it, with harmful
 * characters.
 */
char *rp_name_quoted(const char *name);

#endif /* RP_HEALTH_KINDS_H */
