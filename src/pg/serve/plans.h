/*
 * plans.h
 *	  The texts that other nodes send as statements of their clients, and the plans that are kept for them.
 */
#ifndef RP_SERVE_PLANS_H
#define RP_SERVE_PLANS_H

#include "postgres.h"

#include "executor/spi.h"
#include "nodes/params.h"

#include "p2p_crypto.h"
#include "p2p_statement.h"

typedef struct RpKeptPlan
{
	uint8		key[P2P_HASH_SIZE];
	char	   *text;
	SPIPlanPtr	plan;
} RpKeptPlan;

/* Return the text of a statement. ERROR unless it is one statement that reads or writes rows. */
char	   *rp_statement_text(const P2pStatement *statement);
/* Return the plan of a statement with parameters if it is kept, or NULL. The result is valid until the next rp_plan_make(). */
const RpKeptPlan *rp_plan_find(const P2pStatement *statement);
/*
 * Read the parameters, as the statement's role, and with its settings: the conditions of domains may need them.
 * kept: the result of rp_plan_find().
 */
ParamListInfo rp_plan_parameters(const RpKeptPlan *kept, const P2pStatement *statement);
/* Make the plan, as the statement's role, with its settings, after SPI_connect(). Keep it, unless its text is long. */
const RpKeptPlan *rp_plan_make(const P2pStatement *statement, ParamListInfo params);
/* Return whether the plan must be made for the values of the parameters: they tell which partitions it needs. */
bool		rp_plan_needs_values(const RpKeptPlan *kept);

#endif							/* RP_SERVE_PLANS_H */
