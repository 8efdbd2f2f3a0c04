// Runs share consumers of the Java client, which take the commands of workers.ts.

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import org.apache.kafka.clients.consumer.AcknowledgeType;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaShareConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

public class JavaWorkers {
    private static final ObjectMapper JSON = new ObjectMapper();
    private static final Map<Integer, KafkaShareConsumer<String, String>> CONSUMERS = new HashMap<>();
    private static final Map<Integer, List<ConsumerRecord<String, String>>> HELD = new HashMap<>();
    private static final Map<String, KafkaProducer<String, String>> PRODUCERS = new HashMap<>();

    public static void main(String[] arguments) throws Exception {
        var commands = new BufferedReader(new InputStreamReader(System.in));
        for (String line = commands.readLine(); line != null; line = commands.readLine()) {
            JsonNode order = JSON.readTree(line);
            int id = order.path("id").asInt();
            List<Object> results = new ArrayList<>();
            switch (order.get("command").asText()) {
                case "open" -> open(id, order);
                case "poll" -> poll(id, order.get("waitMs").asLong(), results);
                case "acknowledge" -> acknowledge(id, order.get("types"), results);
                case "close" -> CONSUMERS.remove(id).close();
                case "produce" -> produce(order);
                case "commit" -> PRODUCERS.get(order.get("transaction").asText()).commitTransaction();
                case "abort" -> PRODUCERS.get(order.get("transaction").asText()).abortTransaction();
                default -> throw new IllegalArgumentException(line);
            }
            System.out.println(JSON.writeValueAsString(Map.of("results", results)));
        }
        Runtime.getRuntime().halt(0);
    }

    private static void open(int id, JsonNode order) {
        Map<String, Object> configs = Map.of(
                "bootstrap.servers", order.get("bootstrap").asText(),
                "group.id", order.get("group").asText(),
                "share.acknowledgement.mode", "explicit",
                "share.acquire.mode", order.get("isStrict").asBoolean() ? "record_limit" : "batch_optimized",
                "max.poll.records", order.get("recordsMax").asInt(),
                "fetch.max.wait.ms", 50);
        var consumer = new KafkaShareConsumer<>(configs, new StringDeserializer(), new StringDeserializer());
        consumer.subscribe(List.of(order.get("topic").asText()));
        CONSUMERS.put(id, consumer);
    }

    private static void poll(int id, long waitMs, List<Object> results) {
        List<ConsumerRecord<String, String>> held = new ArrayList<>();
        for (var record : CONSUMERS.get(id).poll(Duration.ofMillis(waitMs))) {
            held.add(record);
            results.add(Map.of("offset", record.offset(), "delivery", record.deliveryCount().get(), "value", record.value()));
        }
        HELD.put(id, held);
    }

    private static void acknowledge(int id, JsonNode types, List<Object> errors) {
        var consumer = CONSUMERS.get(id);
        int at = 0;
        for (var record : HELD.get(id)) {
            consumer.acknowledge(record, AcknowledgeType.valueOf(types.get(at++).asText().toUpperCase(Locale.ROOT)));
        }
        for (var error : consumer.commitSync().values()) error.ifPresent(cause -> errors.add(cause.toString()));
    }

    /** Writes the values as one batch. A transaction stays open. */
    private static void produce(JsonNode order) throws Exception {
        Map<String, Object> configs = new HashMap<>(Map.of(
                "bootstrap.servers", order.get("bootstrap").asText(),
                "compression.type", order.path("codec").asText("none"),
                "linger.ms", 10_000));
        String transaction = order.path("transaction").asText(null);
        if (transaction != null) configs.put("transactional.id", transaction);
        var producer = new KafkaProducer<>(configs, new StringSerializer(), new StringSerializer());
        if (transaction != null) {
            PRODUCERS.put(transaction, producer);
            producer.initTransactions();
            producer.beginTransaction();
        }
        String topic = order.get("topic").asText();
        var sent = new ArrayList<java.util.concurrent.Future<?>>();
        for (JsonNode value : order.get("values")) sent.add(producer.send(new ProducerRecord<>(topic, 0, null, value.asText())));
        producer.flush();
        for (var result : sent) result.get();
        if (transaction == null) producer.close();
    }
}
