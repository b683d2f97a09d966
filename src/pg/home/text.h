/*
 * text.h
 *	  Statements without anything that only this session knows, and as text for another node.
 */
#ifndef RP_HOME_TEXT_H
#define RP_HOME_TEXT_H

#include "postgres.h"

#include "nodes/params.h"
#include "nodes/plannodes.h"

/* A statement as text that means the same on every node. All lists are lists of strings. */
typedef struct RpText
{
	const char *text;
	List	   *types;			/* of its parameters $1, $2 ... */
	List	   *values;			/* of the parameters; NULL: an SQL NULL */
	bool		recurs;			/* the same prepared statement has run before */
} RpText;

/*
 * Return a copy of a statement in which parameters and the session's user are replaced by their values, to plan it again.
 */
Query	   *rp_query_localized(const Query *query, ParamListInfo params);
/*
 * Make text of the statement from which a plan was made, which must be known (rp_marked_query()). ERROR if it needs a cursor of
 * this session.
 */
void		rp_text_make(const PlannedStmt *plan, ParamListInfo params, RpText *text);

/*
 * Return a query for some columns of a table, and an expression over its columns. The table is entry 1 of the range table. Send
 * the text at once: it quotes strings as standard_conforming_strings says now.
 */
char	   *rp_text_of_scan(Oid relation, const List *columns, List *conditions);
char	   *rp_text_of_expression(Oid relation, Node *expression);

/* Return whether the text of values of a type depends on no setting. */
bool		rp_text_is_plain(Oid type);

/* Return whether a statement uses a view, function, type or sequence that only this session has. */
bool		rp_query_is_private(const Query *query);

#endif							/* RP_HOME_TEXT_H */
