// Runs Apache Kafka's command line tools one after the other in one Java process, for kafka_tools.ts. Each line
// of standard input is a call as JSON, and each line of standard output is its result.

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.io.BufferedReader;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.InputStreamReader;
import java.io.PrintStream;
import java.io.PrintWriter;
import java.lang.reflect.InvocationHandler;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Method;
import java.lang.reflect.Proxy;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;

public class KafkaTools {
    private static final ObjectMapper JSON = new ObjectMapper();

    /** Thrown when a tool tries to end the process, so that only its call ends. It prints no stack trace if caught. */
    private static class Ended extends Error {
        Ended() {
            super("", null, false, false);
        }

        @Override
        public void printStackTrace(PrintStream stream) {}

        @Override
        public void printStackTrace(PrintWriter writer) {}
    }

    /** Exit code of the call. The first one counts, because a tool that catches `Ended` exits again with a failure. */
    private static volatile Integer endedWith;

    public static void main(String[] arguments) throws Exception {
        PrintStream answers = System.out;
        // All calls share one stream, because some tools keep the stream of their first call.
        var output = new ByteArrayOutputStream();
        var errors = new ByteArrayOutputStream();
        System.setOut(new PrintStream(output, true, StandardCharsets.UTF_8));
        System.setErr(new PrintStream(errors, true, StandardCharsets.UTF_8));
        List<Runnable> hooks = new ArrayList<>();
        InvocationHandler end = (proxy, method, codeAndMessage) -> {
            if (endedWith == null) {
                endedWith = (Integer) codeAndMessage[0];
                if (codeAndMessage[1] != null) System.err.println(codeAndMessage[1]);
            }
            throw new Ended();
        };
        replaceInExit("setExitProcedure", end);
        replaceInExit("setHaltProcedure", end);
        replaceInExit("setShutdownHookAdder", (proxy, method, nameAndHook) -> {
            hooks.add((Runnable) nameAndHook[1]);
            return null;
        });
        var calls = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
        for (String line = calls.readLine(); line != null; line = calls.readLine()) {
            JsonNode call = JSON.readTree(line);
            output.reset();
            errors.reset();
            System.setIn(new ByteArrayInputStream(call.get("input").asText().getBytes(StandardCharsets.UTF_8)));
            int code = run(call);
            hooks.forEach(Runnable::run);
            hooks.clear();
            ObjectNode answer = JSON.createObjectNode();
            answer.put("code", code);
            answer.put("stdout", output.toString(StandardCharsets.UTF_8));
            answer.put("stderr", errors.toString(StandardCharsets.UTF_8));
            answers.println(answer);
            answers.flush();
        }
        Runtime.getRuntime().halt(0);
    }

    /** Sets one of the procedures by which tools end the process. Their class has moved in Apache Kafka 4.4. */
    private static void replaceInExit(String setter, InvocationHandler replacement) throws Exception {
        Class<?> exit;
        try {
            exit = Class.forName("org.apache.kafka.common.utils.internals.Exit");
        } catch (ClassNotFoundException earlier) {
            exit = Class.forName("org.apache.kafka.common.utils.Exit");
        }
        for (Method method : exit.getMethods()) {
            if (!method.getName().equals(setter)) continue;
            Class<?> type = method.getParameterTypes()[0];
            method.invoke(null, Proxy.newProxyInstance(type.getClassLoader(), new Class<?>[] {type}, replacement));
        }
    }

    private static int run(JsonNode call) throws Exception {
        String[] given = JSON.convertValue(call.get("arguments"), String[].class);
        endedWith = null;
        try {
            Class.forName(call.get("tool").asText()).getMethod("main", String[].class).invoke(null, (Object) given);
        } catch (InvocationTargetException failure) {
            if (!(failure.getCause() instanceof Ended)) {
                failure.getCause().printStackTrace();
                return 1;
            }
        }
        return endedWith == null ? 0 : endedWith;
    }
}
