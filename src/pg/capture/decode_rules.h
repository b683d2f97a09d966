/*
 * decode_rules.h
 *	  Reads the exclusions, handlers and counters of tables, as the historic snapshot shows them.
 */
#ifndef RP_CAPTURE_DECODE_RULES_H
#define RP_CAPTURE_DECODE_RULES_H

#include "postgres.h"

#include "access/attnum.h"

#define RP_EXCLUSION_LIST "excluded_tables"
#define RP_HANDLER_LIST "table_handlers"

/* Subjects of a rule, besides the number of a counter column. */
#define RP_RULE_EXCLUDED 0
#define RP_RULE_BY_COLUMN (-1)

/* Return whether a table has a rule. One that a later rule supersedes can count, too. */
bool rp_decode_rules_have(Oid relid, AttrNumber subject);
/* Return whether the latest handler of a table is by_statement, or it never had one. */
bool rp_decode_rules_by_statement(Oid relid);
/* Read the rules again at the next call. Raises no error. */
void rp_decode_rules_forget(void);

#endif /* RP_CAPTURE_DECODE_RULES_H */
