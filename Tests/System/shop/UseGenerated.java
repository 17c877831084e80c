// Reads each kind of answer to a payment with a generated Java client. The test's rules decide by the field `wanted`.

import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.openapitools.client.ApiClient;
import org.openapitools.client.ApiException;
import org.openapitools.client.api.ListsApi;
import org.openapitools.client.api.TransactionsApi;
import org.openapitools.client.model.*;

public class UseGenerated {
    static final ApiClient client = new ApiClient();

    static void expect(Object found, Object expected) {
        if (!Objects.equals(found, expected)) throw new AssertionError(found + " is not " + expected);
    }

    static NewTransaction payment(String reference) {
        return new NewTransaction()
            .reference(new NewTransactionReference(reference))
            .amount(new NewTransactionAmount("9.90"))
            .currency("EUR")
            .merchant("Java");
    }

    static NewTransaction payment(String reference, String field, String value) {
        return payment(reference).putFieldsItem(field, new NewTransactionFieldsValue(value));
    }

    static void postPayments(TransactionsApi api) throws Exception {
        PaymentAnswer accepted = api.postTransaction(payment("java"), null, null, null);
        expect(accepted.getStatus(), "processing");
        expect(accepted.getDecision(), null);
        PaymentAnswer repeated = api.postTransaction(payment("java"), null, "wait=30", null);
        expect(repeated.getDuplicate(), true);
        expect(repeated.getTransactionId(), accepted.getTransactionId());

        for (Decision decision : Decision.values()) {
            NewTransaction payment = payment("java-" + decision, "wanted", decision.getValue());
            PaymentAnswer tried = api.postTransaction(payment, null, null, true);
            expect(List.of(tried.getDryRun(), tried.getDecision()), List.of(true, decision));
            PaymentAnswer decided = api.postTransaction(payment, null, "wait=30", null);
            expect(decided.getDecision(), decision);
            expect(decided.getReasons().get(0).getCode(), "java_" + decision);
            expect(api.getTransaction(decided.getTransactionId(), "linearizable").getDecision(), decision);
        }

        for (String prefer : new String[] {null, "wait=30"}) {
            NewTransaction payment = payment("java-warned-" + prefer, "age", "old");
            expect(api.postTransaction(payment, null, prefer, null).getWarnings().get(0).getField(), "fields.age");
        }
    }

    static void readOwnFields(TransactionsApi api) throws Exception {
        NewTransaction payment = payment("java-own", "postcode", "01234");
        api.postTransaction(payment.putFieldsItem("prepaid", new NewTransactionFieldsValue(true)), null, null, null);
        expect(api.getTransaction("java-own", "linearizable").getFields(), Map.of("postcode", "01234", "prepaid", true));
    }

    static void postBatches(TransactionsApi api) throws Exception {
        String batch = client.getObjectMapper().writeValueAsString(payment("java-first")) + "\n"
            + client.getObjectMapper().writeValueAsString(payment("java-second", "wanted", "block"));
        expect(api.postBatch(batch, null, null).getTransactionIds().size(), 2);
        expect(api.postBatch(batch, null, "wait=30").getResults().get(1).getDecision(), Decision.BLOCK);
    }

    static void readProblem(TransactionsApi api) throws Exception {
        try {
            api.postTransaction(payment("java-wrong").currency("Euro"), null, "wait=30", null);
            throw new AssertionError("the currency was taken");
        } catch (ApiException refusal) {
            Problem problem = client.getObjectMapper().readValue(refusal.getResponseBody(), Problem.class);
            expect(List.of(problem.getStatus(), problem.getErrors().get(0).getField()), List.of(422, "currency"));
        }
    }

    static void changeList(ListsApi api) throws Exception {
        NewList list = new NewList().kind(ListKind.USER).entries(List.of(new ListValue("java")));
        expect(api.putList("java", list, null, null, null, true, null).getDrastic(), false);
        expect(api.putList("java", list, null, null, null, null, true).getChanged(), true);
    }

    public static void main(String[] arguments) throws Exception {
        client.updateBaseUri(System.getenv("REDOUBT_URLS").split(" ")[0]);
        client.setRequestInterceptor(one -> one.header("Authorization", "Bearer " + System.getenv("REDOUBT_TOKEN")));
        TransactionsApi transactions = new TransactionsApi(client);
        postPayments(transactions);
        readOwnFields(transactions);
        postBatches(transactions);
        readProblem(transactions);
        changeList(new ListsApi(client));
    }
}
