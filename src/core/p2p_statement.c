/*
 * p2p_statement.c
 *	  Codec of STATEMENT; p2p_statement.h has the format.
 */
#include "p2p_statement.h"

#include "p2p_message.h"

#define MAX_ISOLATION 2

static void
block_put(P2pWriter *w, const P2pBytes *block)
{
	p2p_put_block(w, block->bytes, block->length);
}

static void
block_get(P2pReader *r, size_t max, P2pBytes *block)
{
	block->bytes = p2p_get_block(r, max, &block->length);
}

void
p2p_put_statement(P2pWriter *w, const P2pStatement *statement)
{
	p2p_put_u8(w, P2P_MSG_STATEMENT);
	p2p_put_u8(w, (uint8_t) statement->step);
	p2p_put_u32(w, statement->level);
	p2p_put_u8(w, statement->opens);
	p2p_put_u8(w, statement->recurs);
	p2p_put_u8(w, statement->isolation);
	p2p_put_vector(w, &statement->seen);
	p2p_put_i64(w, statement->transaction_time);
	p2p_put_i64(w, statement->statement_time);
	p2p_put_u32(w, statement->lock_wait_ms);
	p2p_put_u64(w, statement->counter);
	p2p_put_text_field(w, statement->role, sizeof(statement->role));
	block_put(w, &statement->settings);
	block_put(w, &statement->user_settings);
	block_put(w, &statement->text);
	block_put(w, &statement->types);
	block_put(w, &statement->parameters);
}

P2pStatus
p2p_get_statement(P2pReader *r, P2pStatement *statement)
{
	uint8_t		step = p2p_get_u8(r);
	uint8_t		opens;
	uint8_t		recurs;

	statement->level = p2p_get_u32(r);
	opens = p2p_get_u8(r);
	recurs = p2p_get_u8(r);
	statement->isolation = p2p_get_u8(r);
	p2p_get_vector(r, &statement->seen);
	statement->transaction_time = p2p_get_i64(r);
	statement->statement_time = p2p_get_i64(r);
	statement->lock_wait_ms = p2p_get_u32(r);
	statement->counter = p2p_get_u64(r);
	p2p_get_text(r, statement->role, sizeof(statement->role));
	block_get(r, P2P_STATEMENT_MAX_SETTINGS, &statement->settings);
	block_get(r, P2P_STATEMENT_MAX_SETTINGS, &statement->user_settings);
	block_get(r, P2P_STATEMENT_MAX_TEXT, &statement->text);
	block_get(r, P2P_STATEMENT_MAX_TEXT, &statement->types);
	block_get(r, P2P_STATEMENT_MAX_TEXT, &statement->parameters);
	if (r->bad || p2p_reader_left(r) > 0 || opens > 1 || recurs > 1 || statement->isolation > MAX_ISOLATION)
		return P2P_CORRUPT;
	if (step < P2P_STEP_RUN || step > P2P_STEP_GIVE_WAY)
		return P2P_BAD_VERSION;
	statement->step = (P2pStep) step;
	statement->opens = opens == 1;
	statement->recurs = recurs == 1;
	return P2P_OK;
}
